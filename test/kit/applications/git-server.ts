/** A real git server on loopback: a bare repository behind sshd, and behind HTTPS with git's own backend. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer as httpsServer } from 'node:https';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** Maps each path to its content, a symlink, or null to delete the file. */
export type Files = Readonly<Record<string, string | Buffer | { readonly link: string } | null>>;

export function writeTree(root: string, files: Files): void {
  for (const [name, content] of Object.entries(files)) {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { force: true });
    if (typeof content === 'string' || Buffer.isBuffer(content)) writeFileSync(path, content);
    else if (content !== null) symlinkSync(content.link, path);
  }
}

export class GitServer {
  readonly folder = mkdtempSync(join(tmpdir(), 'skep-git-'));
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  constructor() {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', this.at('host')]);
    const config = [
      `HostKey ${this.at('host')}`,
      `AuthorizedKeysFile ${this.at('allowed')}`,
      'StrictModes no',
    ];
    const more = ['PermitRootLogin yes', 'KexAlgorithms curve25519-sha256', 'AcceptEnv GIT_PROTOCOL'];
    writeFileSync(this.at('sshd'), `${[...config, ...more].join('\n')}\n`);
    mkdirSync('/run/sshd', { recursive: true });
    this.renew();
  }

  at = (name: string): string => join(this.folder, name);

  /** Resets to an empty repository. */
  renew(): void {
    for (const name of ['work', 'stacks.git']) rmSync(this.at(name), { recursive: true, force: true });
    mkdirSync(this.at('work'));
    this.git('init', '-q', '-b', 'main');
    this.git('init', '-q', '--bare', this.at('stacks.git'));
  }

  git(...args: string[]): string {
    const who = ['-c', 'user.name=Ann', '-c', 'user.email=ann@shop.test'];
    const env = { PATH: process.env['PATH'], HOME: this.folder };
    return execFileSync('git', [...who, ...args], { cwd: this.at('work'), env, encoding: 'utf8' }).trim();
  }

  /** Returns the commit hash. */
  push(files: Files, subject = 'Change it'): string {
    writeTree(this.at('work'), files);
    this.git('add', '-A');
    this.git('commit', '-q', '--allow-empty', '-m', subject);
    this.git('push', '-q', '--force', this.at('stacks.git'), 'main');
    return this.git('rev-parse', 'HEAD');
  }

  allow = (publicKey: string): void => writeFileSync(this.at('allowed'), `${publicKey}\n`);

  async listen(server: Server): Promise<number> {
    this.#servers.push(server);
    server.on('connection', (socket: Socket) => this.#sockets.add(socket.on('error', () => undefined)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  /** Serves the repository over SSH and returns its URL. */
  async overSsh(): Promise<string> {
    const server = createServer({ pauseOnConnect: true }, (socket) => {
      const args = ['-i', '-E', this.at('sshd.log'), '-f', this.at('sshd')];
      spawn('/usr/sbin/sshd', args, { stdio: [socket, socket, 'ignore'] }).on('exit', () => socket.destroy());
    });
    return `ssh://root@127.0.0.1:${await this.listen(server)}${this.at('stacks.git')}`;
  }

  async overHttps(login: string): Promise<{ url: string; ca: string }> {
    const names = ['-subj', '/CN=git', '-addext', 'subjectAltName=IP:127.0.0.1'];
    const files = ['-keyout', this.at('tls.key'), '-out', this.at('tls.pem')];
    const kind = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'];
    execFileSync('openssl', ['req', '-x509', '-nodes', ...kind, ...names, ...files], { stdio: 'ignore' });
    const [key, cert] = [readFileSync(this.at('tls.key')), readFileSync(this.at('tls.pem'), 'utf8')];
    const server = httpsServer({ key, cert }, (request, response) => {
      if (request.url?.startsWith('/moved'))
        response.writeHead(301, { location: request.url.replace('moved', 'stacks') }).end();
      else if (request.url?.startsWith('/stacks/'))
        response.writeHead(301, { location: request.url.replace('stacks', 'stacks.git') }).end();
      else if (request.headers.authorization !== `Basic ${btoa(login)}`) response.writeHead(401).end();
      else this.#backend(request, response);
    });
    return { url: `https://127.0.0.1:${await this.listen(server)}/stacks.git`, ca: cert };
  }

  #backend(request: IncomingMessage, response: ServerResponse): void {
    const [path, query = ''] = (request.url ?? '').split('?');
    const env = {
      PATH: process.env['PATH'],
      GIT_PROJECT_ROOT: this.folder,
      GIT_HTTP_EXPORT_ALL: '1',
      PATH_INFO: path,
      QUERY_STRING: query,
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers['content-type'],
      HTTP_GIT_PROTOCOL: String(request.headers['git-protocol']),
    };
    const child = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
    request.pipe(child.stdin.on('error', () => undefined));
    const chunks: Buffer[] = [];
    child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
    child.on('close', () => {
      const all = Buffer.concat(chunks);
      const end = all.indexOf('\r\n\r\n');
      const head = all.subarray(0, end).toString();
      const type = /Content-Type: (.*)/.exec(head)?.[1] ?? 'text/plain';
      response.writeHead(Number(/Status: (\d+)/.exec(head)?.[1] ?? 200), { 'content-type': type });
      response.end(all.subarray(end + 4));
    });
  }

  stop(): void {
    for (const socket of this.#sockets) socket.destroy();
    for (const server of this.#servers) server.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
