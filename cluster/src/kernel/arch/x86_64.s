// The code that the tracer copies into the vDSO of each program (x86-64, position-independent). It is only
// data in the harness. `x86_64.rs` knows the offsets below, and `tracer/page.rs` defines the layout of the page.

.pushsection .rodata
.balign 8
.globl harness_clock_code
harness_clock_code:
.Lmarker:               .ascii "harness!"
// Addresses that the tracer fills in.
.Lpage:                 .quad 0
.Lkernel_clock_gettime: .quad 0
.Lkernel_gettimeofday:  .quad 0
// The path of the page, ending with a zero byte.
.Lpath:

// Runs before the program's first instruction, whose address is in r12.
.org harness_clock_code + 72
    lea rdi, [rip + .Lpath]
    mov esi, 2                          // O_RDWR
    mov eax, 2                          // open
    syscall
    mov r8, rax
    xor edi, edi
    mov esi, 4096
    mov edx, 3                          // PROT_READ | PROT_WRITE
    mov r10d, 1                         // MAP_SHARED
    xor r9d, r9d
    mov eax, 9                          // mmap
    syscall
    mov rsi, rax
    mov rdi, r8
    mov eax, 3                          // close
    syscall
    // Passes the result of mmap to the tracer. The marker is not a valid address, so the call does nothing.
    mov rdi, [rip + .Lmarker]
    mov eax, 96                         // gettimeofday
    syscall
    xor edx, edx                        // The program would register this as an exit handler.
    jmp r12

// time(rdi: result or null)
.org harness_clock_code + 160
    push rdi
    sub rsp, 16
    xor edi, edi
    mov rsi, rsp
    call .Lclock_gettime
    pop rax
    pop rdi
    pop rdi
    test rdi, rdi
    jz 2f
    mov [rdi], rax
2:  ret

// gettimeofday(rdi: timeval or null, rsi: timezone or null)
.org harness_clock_code + 192
    push rdi
    test rsi, rsi
    jz 2f
    xor edi, edi
    call [rip + .Lkernel_gettimeofday]
2:  mov rsi, [rsp]
    test rsi, rsi
    jz 3f
    xor edi, edi
    call .Lclock_gettime
    mov rsi, [rsp]
    mov eax, [rsi + 8]
    xor edx, edx
    mov ecx, 1000
    div ecx
    mov [rsi + 8], rax
3:  pop rdi
    xor eax, eax
    ret

.Lunchanged_clock:
    jmp [rip + .Lkernel_clock_gettime]

// clock_gettime(edi: clock, rsi: timespec)
.org harness_clock_code + 264
.Lclock_gettime:
    mov edi, edi
    cmp edi, 12
    jae .Lunchanged_clock
    mov rax, [rip + .Lpage]
    imul ecx, edi, 32
    lea rcx, [rax + rcx + 24]           // The clock's entry: source, since, offset, drift.
    cmp qword ptr [rcx], 0
    jl .Lunchanged_clock
    cmp byte ptr [rax + rdi + 512], 0   // Only the first read writes to the shared cache line.
    jne 2f
    mov byte ptr [rax + rdi + 512], 1
2:  push rbx
    push r12
    push r13
    push r14
    sub rsp, 24
    mov rbx, rax
    mov r12, rcx
    mov r13, rsi
3:  mov r14, [rbx]                      // The sequence number is odd during a change.
    test r14b, 1
    jz 4f
    mov eax, 24                         // sched_yield
    syscall
    jmp 3b
4:  cmp dword ptr [r12 + 24], -1000
    jne 7f
    // A virtual clock needs no true time. Each read takes 5 microseconds, or 10 nanoseconds beyond the limit.
    lea rcx, [rbx + 528]
    mov esi, 5000
    mov rax, [rcx]
    cmp rax, [rcx + 8]
    jl 6f
    mov si, 10
6:  lock xadd [rcx], rsi
    add rsi, [rcx + 16]
    xor eax, eax
    jmp 8f
7:  mov edi, [r12]
    mov rsi, rsp
    call [rip + .Lkernel_clock_gettime]
    test eax, eax
    jnz 5f
    imul rsi, [rsp], 1000000000
    add rsi, [rsp + 8]
    mov rax, rsi
8:  sub rax, [r12 + 8]
    add rsi, [r12 + 16]
    mov rcx, [r12 + 24]
    lfence
    cmp r14, [rbx]
    jne 3b
    imul rcx                            // As `Setting::offset_at`.
    mov ecx, 1000
    idiv rcx
    add rax, rsi
    xor edx, edx
    mov ecx, 1000000000
    div rcx
    mov [r13], rax
    mov [r13 + 8], rdx
    xor eax, eax
5:  add rsp, 24
    pop r14
    pop r13
    pop r12
    pop rbx
    ret
.org harness_clock_code + 512
.popsection
