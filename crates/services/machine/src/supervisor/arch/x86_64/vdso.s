# The simulated vDSO. After a change, the test `vdso_code_matches_its_source` prints the new bytes
# for vdso.rs.

    .intel_syntax noprefix

    # Placeholders for the addresses of the two clock variables.
    .set MONOTONIC, 0x1111111111111111
    .set REALTIME_OFFSET, 0x2222222222222222

clock_gettime:
    cmp edi, 7                  # clocks after CLOCK_BOOTTIME need the system call
    ja 3f
    mov eax, 0b1100             # and so do the two CPU time clocks
    bt eax, edi
    jb 3f
    movabs rcx, MONOTONIC
    inc qword ptr [rcx]
    mov rax, [rcx]
    test al, 63                 # and every 64th reading
    je 3f
    test edi, edi               # CLOCK_REALTIME
    je 1f
    cmp edi, 5                  # CLOCK_REALTIME_COARSE
    jne 2f
1:  movabs rcx, REALTIME_OFFSET
    add rax, [rcx]
2:  xor edx, edx
    mov ecx, 1000000000
    div rcx
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
3:  mov eax, 228                # SYS_clock_gettime
    syscall
    ret

    .org 0x55                   # VDSO_GETTIMEOFDAY
gettimeofday:
    test rsi, rsi               # the time zone needs the system call
    jne 1f
    test rdi, rdi
    je 1f
    mov rsi, rdi
    xor edi, edi
    call clock_gettime
    mov rax, [rsi + 8]
    xor edx, edx
    mov ecx, 1000
    div rcx
    mov [rsi + 8], rax
    xor eax, eax
    ret
1:  mov eax, 96                 # SYS_gettimeofday
    syscall
    ret
