//! The functions of glibc that this program defines itself.

use std::ffi::CStr;
use std::sync::atomic::{AtomicPtr, Ordering};

use libc::{c_int, c_long, c_uint, c_void, clockid_t, pthread_attr_t, pthread_t, timespec};

use crate::{HAS_STARTED_THREAD, RUN};

/// The seconds that the clocks show at the time zero. Libraries subtract from the current time.
const MONOTONIC_FROM: u64 = 1_000_000;
const WALL_FROM: u64 = 1_700_000_000;
const SECOND: u64 = 1_000_000_000;

/// The function of glibc with this name and this type.
macro_rules! original {
    ($name:literal as $type:ty) => {{
        static ADDRESS: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
        // SAFETY: the caller gives the type with which glibc declares the function.
        unsafe { std::mem::transmute::<*mut c_void, $type>(address($name, &ADDRESS)) }
    }};
}

/// Looks a function up once. It takes no lock, because locks call `syscall`.
fn address(name: &CStr, known: &AtomicPtr<c_void>) -> *mut c_void {
    let mut address = known.load(Ordering::Relaxed);
    if address.is_null() {
        // SAFETY: the name ends with a zero byte.
        address = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
        assert!(!address.is_null(), "splitbrain-libc-shim needs a dynamically linked glibc");
        known.store(address, Ordering::Relaxed);
    }
    address
}

/// Fills a buffer from the run of this thread. Returns false if it has none. An empty buffer uses
/// up nothing: with one, crates test once in each process whether the function exists.
///
/// # Safety
/// `buffer` must have room for `length` bytes.
unsafe fn fill(buffer: *mut u8, length: usize) -> bool {
    let Some(mut run) = RUN.get() else { return false };
    for at in (0..length).step_by(8) {
        let word = run.key.at(run.drawn).to_le_bytes();
        run.drawn += 1;
        // SAFETY: no byte beyond `length` is written.
        unsafe { buffer.add(at).copy_from_nonoverlapping(word.as_ptr(), (length - at).min(8)) };
    }
    RUN.set(Some(run));
    true
}

/// The standard `HashMap` calls it, and so does the crate `getrandom` from version 0.3 on.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    let original =
        original!(c"getrandom" as unsafe extern "C" fn(*mut c_void, usize, c_uint) -> isize);
    // SAFETY: the caller promises the room, as it does to glibc.
    unsafe {
        if fill(buffer.cast(), length) {
            length.cast_signed()
        } else {
            original(buffer, length, flags)
        }
    }
}

/// Version 0.2 of the crate `getrandom`, and so `rand` 0.8, calls the kernel through it. Stable
/// Rust cannot define a variadic function, but Linux passes integers in the same way to both kinds.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    let original = original!(c"syscall" as unsafe extern "C" fn(c_long, ...) -> c_long);
    // SAFETY: the first two arguments of this call are a buffer and its length.
    if number == libc::SYS_getrandom && unsafe { fill(a as *mut u8, b as usize) } {
        return b;
    }
    // SAFETY: the call is the caller's. The kernel ignores arguments that it does not need.
    unsafe { original(number, a, b, c, d, e, f) }
}

/// `Instant` and `SystemTime` call it.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    let Some((monotonic, wall)) = RUN.get().map(|run| run.clocks) else {
        let original =
            original!(c"clock_gettime" as unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int);
        // SAFETY: the call is the caller's.
        return unsafe { original(clock, time) };
    };
    let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
    let (from, nanos) = if is_wall { (WALL_FROM, wall) } else { (MONOTONIC_FROM, monotonic) };
    // SAFETY: the caller promises the room for a time, as it does to glibc.
    unsafe {
        (*time).tv_sec = (from + nanos / SECOND) as _;
        (*time).tv_nsec = (nanos % SECOND) as _;
    }
    0
}

type Routine = extern "C" fn(*mut c_void) -> *mut c_void;

/// It only notes that a run has started a thread, to explain why the run does not repeat.
#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    thread: *mut pthread_t,
    attributes: *const pthread_attr_t,
    routine: Routine,
    argument: *mut c_void,
) -> c_int {
    type Create =
        unsafe extern "C" fn(*mut pthread_t, *const pthread_attr_t, Routine, *mut c_void) -> c_int;
    HAS_STARTED_THREAD.fetch_or(RUN.get().is_some(), Ordering::Relaxed);
    let original = original!(c"pthread_create" as Create);
    // SAFETY: the call is the caller's.
    unsafe { original(thread, attributes, routine, argument) }
}
