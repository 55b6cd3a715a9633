/**
 * The script hosts use to probe each other's ports. It is written in Perl, which Debian and Ubuntu ship before Skep
 * installs Node, and it changes nothing. It also captures packets to distinguish a provider's firewall from the host's.
 */
import { shellWord } from '../../../base/core/text.ts';

/**
 * Arguments: a run ID, this host's name in the run, and the ports to listen on, such as `tcp,4,7400`. Prints `ready`,
 * then reads one line of targets, such as `ID,tcp,ADDRESS,7400`. Exits when stdin closes. Output:
 * - `busy PORT`: another program is listening on this TCP port
 * - `blind`: packet capture is not permitted
 * - `syn PORT SOURCE`: a connection attempt reached this host, ahead of its firewall
 * - `seen ID`: a datagram reached this host
 * - `got ID`: the datagram passed the firewall
 * - `connected ID`: the connection was accepted
 * - `greeted ID NAME`: the peer was this script on host NAME
 * - `done`: the time for all probes has elapsed
 */
const program = String.raw`
use strict; use Socket qw(:DEFAULT inet_pton inet_ntop pack_sockaddr_in6); use Fcntl; use IO::Select;
$| = 1; $SIG{PIPE} = "IGNORE"; alarm 150;
my ($word, $name, @listens) = @ARGV;
my (%said, %on, %tcp, @dials, $until, $tick);
my $readable = IO::Select->new;
sub tell_once { print "@_\n" unless $said{"@_"}++ }
sub open_socket { my $s; socket($s, $_[0], $_[1], $_[2]) and fcntl($s, F_SETFL, O_NONBLOCK) and $s }
sub watch { $on{fileno $_[0]} = $_[1]; $readable->add($_[0]) }
sub note_datagram { tell_once($_[0], $1) if $_[1] =~ /$word (\d+);/ }
sub place { my ($host, $port) = @_;
  $host =~ /:/ ? (AF_INET6, pack_sockaddr_in6($port, inet_pton(AF_INET6, $host))) : (AF_INET, pack_sockaddr_in($port, inet_aton($host))) }

for (@listens) {
  my ($protocol, $version, $port) = split /,/;
  my ($family, $at) = place($version == 6 ? "::" : "0.0.0.0", $port);
  if ($protocol eq "tcp") {
    $tcp{$port} = 1;
    my $s = open_socket($family, SOCK_STREAM, 0) or next;
    setsockopt($s, SOL_SOCKET, SO_REUSEADDR, 1);
    bind($s, $at) and listen($s, 128) or tell_once("busy", $port), next;
    watch($s, sub { accept(my $peer, $s) or return; syswrite($peer, "$word $name\n") });
  } else {
    my $s = open_socket($family, SOCK_DGRAM, 0) or next;
    # WireGuard may have the port. A raw socket gets a copy of what passes the firewall.
    bind($s, $at) or $s = open_socket($family, SOCK_RAW, 17) or next;
    watch($s, sub { recv($s, my $packet, 200, 0); note_datagram("got", $packet) });
  }
}
for my $kind (0x0800, 0x86dd) {
  my $s = open_socket(17, SOCK_DGRAM, unpack("S", pack("n", $kind))) or tell_once("blind"), next;
  watch($s, sub { for (1 .. 1000) {
    my $link = recv($s, my $packet, 200, 0) or return;
    next if vec($link, 10, 8) != 0;
    my ($protocol, $family, $source, $start) = $kind == 0x0800
      ? (vec($packet, 9, 8), AF_INET, substr($packet, 12, 4), 4 * (ord($packet) & 15))
      : (vec($packet, 6, 8), AF_INET6, substr($packet, 8, 16), 40);
    note_datagram("seen", $packet) if $protocol == 17;
    next if $protocol != 6 or length($packet) < $start + 14;
    my ($port, $flags) = unpack("x2 n x9 C", substr($packet, $start));
    tell_once("syn", $port, inet_ntop($family, $source)) if $tcp{$port} and ($flags & 0x12) == 2 and keys %said < 20000;
  } });
}

sub dial { my ($dial) = @_;
  my ($id, $protocol, $host, $port) = @{$dial->{words}};
  return if $dial->{socket};
  my ($family, $to) = place($host, $port);
  my $s = open_socket($family, $protocol eq "tcp" ? SOCK_STREAM : SOCK_DGRAM, 0) or return;
  return send($s, "$word $id;", 0, $to) if $protocol eq "udp";
  connect($s, $to);
  $dial->{socket} = $s;
  watch($s, sub {
    my $count = sysread($s, my $text, 200);
    tell_once("connected", $id) if defined $count;
    tell_once("greeted", $id, $1) if $text =~ /^$word (\d+)$/;
    $readable->remove($s);
    $dial->{socket} = undef unless defined $count;
  });
}
my $line = "";
watch(\*STDIN, sub {
  sysread(STDIN, $line, 65536, length $line) or exit;
  return if $until or $line !~ /\n/;
  @dials = map { { words => [split /,/] } } split " ", $line;
  $until = time + 5;
});
print "ready\n";
while (1) {
  $on{fileno $_}->() for $readable->can_read(0.05);
  next unless $until;
  for (@dials) { tell_once("connected", $_->{words}[0]) if $_->{socket} and getpeername($_->{socket}) }
  next if $tick == time;
  $tick = time;
  if ($tick < $until) { dial($_) for @dials } elsif ($tick > $until) { tell_once("done") }
}`;

/** Builds the port test script, which prints `lacking` if Perl is unavailable. */
export const portScript = (words: readonly string[]): string =>
  `perl -MSocket -MFcntl -MIO::Select -e 1 2>/dev/null || { echo lacking; exit 0; }
exec perl -e ${shellWord(program)} ${words.map(shellWord).join(' ')}`;
