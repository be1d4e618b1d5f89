// The simulated vDSO. After a change, the test `vdso_code_matches_its_source` prints the new bytes
// for vdso.rs.

clock_gettime:
    hint 34                     // bti c: the kernel may guard this page against other jumps
    mov x7, 1                   // nanoseconds per unit of the result's second field
read_clock:
    cmp w0, 7                   // clocks after CLOCK_BOOTTIME need the system call
    b.hi 3f
    lsr w2, w0, 1               // and so do the two CPU time clocks, 2 and 3
    cmp w2, 1
    b.eq 3f
    ldr x2, monotonic
    ldr x3, [x2]
    add x3, x3, 1
    str x3, [x2]
    tst x3, 63                  // and every 64th reading
    b.eq 3f
    cbz w0, 1f                  // CLOCK_REALTIME
    cmp w0, 5                   // CLOCK_REALTIME_COARSE
    b.ne 2f
1:  ldr x2, realtime_offset
    ldr x2, [x2]
    add x3, x3, x2
2:  ldr x2, second
    udiv x4, x3, x2
    msub x3, x4, x2, x3
    mov x0, 0
    b 4f
3:  mov x8, 113                 // SYS_clock_gettime
    svc 0
    cbnz x0, 5f
    ldp x4, x3, [x1]
4:  udiv x3, x3, x7
    stp x4, x3, [x1]
5:  ret

    .org 0x7c                   // VDSO_GETTIMEOFDAY
gettimeofday:
    hint 34
    cbnz x1, 1f                 // the time zone needs the system call
    cbz x0, 1f
    mov x1, x0
    mov x0, 0
    mov x7, 1000
    b read_clock
1:  mov x8, 169                 // SYS_gettimeofday
    svc 0
    ret

    .balign 8
second:
    .quad 1000000000
    // Placeholders for the addresses of the two clock variables.
monotonic:
    .quad 0x1111111111111111
realtime_offset:
    .quad 0x2222222222222222
