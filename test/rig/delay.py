#!/usr/bin/env python3
# A cable between two tap devices, for kernels without netem: delay.py TAP_A TAP_B FOLDER
# FOLDER/delay holds the round trip in milliseconds. FOLDER/mtu holds the size of the largest packet that passes.
import collections, fcntl, os, select, struct, sys, time

TUNSETIFF, TAP_WITHOUT_HEADER, ETHERNET_HEADER, MOST_WAITING = 0x400454CA, 0x1002, 14, 10000

def tap(name):
    fd = os.open('/dev/net/tun', os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack('16sH', name.encode(), TAP_WITHOUT_HEADER))
    return fd

def setting(name, otherwise):
    try:
        with open(os.path.join(sys.argv[3], name)) as file:
            return int(file.read())
    except (OSError, ValueError):
        return otherwise

a, b = tap(sys.argv[1]), tap(sys.argv[2])
waiting, looked, delay, mtu = collections.deque(), 0, 0, 1500
while True:
    now = time.monotonic()
    if now - looked > 0.5:
        looked, delay, mtu = now, setting('delay', 0) / 2000, setting('mtu', 1500)
    while waiting and waiting[0][0] <= now:
        _, to, frame = waiting.popleft()
        try:
            os.write(to, frame)
        except OSError:
            pass  # That end is down.
    for fd in select.select([a, b], [], [], max(0, waiting[0][0] - now) if waiting else 0.5)[0]:
        frame = os.read(fd, 65536)
        if len(frame) - ETHERNET_HEADER <= mtu and len(waiting) < MOST_WAITING:
            waiting.append((time.monotonic() + delay, b if fd == a else a, frame))
