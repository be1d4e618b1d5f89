"""Records src/tap/recorded.txt: frames that Linux sends, and what Linux answers to them.

    unshare --user --map-root-user --net python3 tests/record.py > src/tap/recorded.txt
"""
import fcntl, os, select, socket, struct, subprocess

ASKER, HOST = ("02:00:00:00:00:01", "192.0.2.1"), ("02:00:00:00:00:02", "192.0.2.2")
TUNSETIFF, TAP_WITHOUT_PREFIX = 0x400454CA, 0x1002


def ip(words):
    subprocess.run(["ip", *words.split()], check=True)


def device(me):
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"tap0", TAP_WITHOUT_PREFIX))
    ip(f"link set tap0 address {me[0]} up")
    ip(f"address add {me[1]}/24 broadcast + dev tap0")
    return tap


def read(tap, types=(b"\x08\x00", b"\x08\x06"), wait=0.05):
    frames = []
    while select.select([tap], [], [], wait)[0]:
        frames.append(os.read(tap, 65536))
    return [frame for frame in frames if frame[12:14] in types]


def ping(tap, options, to=HOST[1]):
    subprocess.run(["ping", "-nc1", "-W0.05", *options.split(), to], capture_output=True)
    return read(tap)


def flipped(frame, at):
    return frame[:at] + bytes([frame[at] ^ 4]) + frame[at + 1 :]


assert len(open("/proc/net/route").readlines()) <= 1, "this needs a new network namespace"
tap = device(ASKER)
ipv6 = read(tap, [b"\x86\xdd"], 0.5)[0]
frames = {"an ARP request": ping(tap, "")[0]}
ip(f"neighbour replace {HOST[1]} lladdr {HOST[0]} dev tap0")
read(tap)
sizes = ["", "-s 0", "-s 5", "-s 33 -p ff", "-s 301"]
for options in [*sizes, "-t 1", "-Q 16 -M dont", "-R", "-T tsonly"]:
    frames[f"ping {options}".strip()] = ping(tap, options)[0]
frames["ping -b"] = ping(tap, "-b", "192.0.2.255")[0]
ip("link set tap0 mtu 100")
frames["a first fragment"] = ping(tap, "-s 100")[0]
frames["a last fragment"] = ping(tap, "-s 100")[-1]
socket.socket(type=socket.SOCK_DGRAM).sendto(b"hello", (HOST[1], 9))
frames["a UDP datagram"] = read(tap)[0]
frames["an ARP request for a neighbour"] = ping(tap, "", "192.0.2.3")[0]
frames["an IPv6 packet"] = ipv6
short = frames["ping -s 5"]
frames["a padded ping"] = short.ljust(60, b"\xaa")
frames["a ping without its last byte"] = short[:-1]
frames["a ping with a damaged header"] = flipped(short, 22)
frames["a ping with damaged data"] = flipped(short, 44)
frames["a ping for another card"] = flipped(short, 5)
os.close(tap)

tap = device(HOST)
ip(f"neighbour replace {ASKER[1]} lladdr {ASKER[0]} dev tap0")
discard = socket.socket(type=socket.SOCK_DGRAM)
discard.bind((HOST[1], 9))
version = os.uname().release.split("-")[0]
print(f"# Made by tests/record.py on Linux {version}: a name, a frame, and the answer of Linux.")
for name, frame in frames.items():
    os.write(tap, frame)
    print(name, frame.hex(), b"".join(read(tap)).hex(), sep="|")
