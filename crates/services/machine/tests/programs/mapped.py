"""mapped.py CODE: runs CODE with a mapped file. After a restart, prints what the file holds."""

import ctypes
import mmap
import os
import sys
import time

PAGE = mmap.PAGESIZE
libc = ctypes.CDLL(None)
libc.mmap.restype = ctypes.c_void_p


def store(text: bytes) -> None:
    """Puts one letter at the start of each page."""
    for page, letter in enumerate(text):
        memory[page * PAGE] = letter


def store_with_mprotect(sync_flags: int) -> None:
    """Stores a letter through a new mapping, which is only briefly writable."""
    address = ctypes.c_void_p(libc.mmap(None, PAGE, mmap.PROT_READ, mmap.MAP_SHARED, file, None))
    assert libc.mprotect(address, PAGE, mmap.PROT_READ | mmap.PROT_WRITE) == 0
    ctypes.memmove(address, b"a", 1)
    assert libc.mprotect(address, PAGE, mmap.PROT_READ) == 0
    assert libc.msync(address, PAGE, sync_flags) == 0


is_restart = os.path.exists("started")
file = os.open("file", os.O_RDWR | os.O_CREAT)
if is_restart:
    print(os.read(file, 4 * PAGE)[::PAGE].replace(b"\0", b".").decode(), end="")
    sys.exit()
os.mkdir("started")
if not os.path.getsize("file"):
    os.ftruncate(file, 3 * PAGE)
os.sync()
if "mprotect" not in sys.argv[1]:
    memory = mmap.mmap(file, 0)
exec(sys.argv[1], {**globals(), "sleep": time.sleep})
