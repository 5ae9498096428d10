// The code that the tracer copies into the vDSO of each program (arm64, position-independent). It is only
// data in the harness. `arm64.rs` knows the offsets below, and `tracer/page.rs` defines the layout of the page.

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

// Runs before the program's first instruction, whose address is in x19.
.org harness_clock_code + 72
    mov x0, -100                        // AT_FDCWD
    adr x1, .Lpath
    mov x2, 2                           // O_RDWR
    mov x8, 56                          // openat
    svc 0
    mov x4, x0
    mov x0, 0
    mov x1, 4096                        // The kernel rounds this up to its page size.
    mov x2, 3                           // PROT_READ | PROT_WRITE
    mov x3, 1                           // MAP_SHARED
    mov x5, 0
    mov x8, 222                         // mmap
    svc 0
    mov x1, x0
    mov x0, x4
    mov x8, 57                          // close
    svc 0
    // Passes the result of mmap to the tracer. The marker is not a valid address, so the call does nothing.
    ldr x0, .Lmarker
    mov x8, 169                         // gettimeofday
    svc 0
    mov x0, 0                           // The program would register this as an exit handler.
    ret x19                             // Unlike a branch, this needs no landing pad.

// gettimeofday(x0: timeval or null, x1: timezone or null)
.org harness_clock_code + 160
    hint 34                             // bti c
    stp x0, x30, [sp, -16]!
    cbz x1, 2f
    mov x0, 0
    ldr x16, .Lkernel_gettimeofday
    blr x16
2:  ldr x1, [sp]
    cbz x1, 3f
    mov x0, 0
    bl .Lclock_gettime
    ldr x1, [sp]
    ldr x2, [x1, 8]
    mov x3, 1000
    udiv x2, x2, x3
    str x2, [x1, 8]
3:  ldp x1, x30, [sp], 16
    mov x0, 0
    ret

.Lunchanged_clock:
    ldr x16, .Lkernel_clock_gettime
    br x16

// clock_gettime(w0: clock, x1: timespec)
.org harness_clock_code + 240
.Lclock_gettime:
    hint 34                             // bti c
    cmp w0, 12
    b.hs .Lunchanged_clock
    mov w0, w0
    ldr x2, .Lpage
    add x3, x2, x0, lsl 5
    ldr x4, [x3, 24]!                   // The clock's entry: source, since, offset, drift.
    tbnz x4, 63, .Lunchanged_clock
    add x4, x2, x0
    ldrb w5, [x4, 512]                  // Only the first read writes to the shared cache line.
    cbnz w5, 2f
    mov w5, 1
    strb w5, [x4, 512]
2:  stp x1, x30, [sp, -64]!
3:  ldar x4, [x2]                       // The sequence number is odd during a change. No later load passes this one.
    tbz x4, 0, 4f
    mov x8, 124                         // sched_yield
    svc 0
    b 3b
4:  ldr x5, [x3, 24]
    cmn x5, 1000
    b.ne 7f
    // A virtual clock needs no true time. Each read takes 5 microseconds, or 10 nanoseconds beyond the limit.
    add x9, x2, 528
    ldp x10, x11, [x9, 8]
    mov x12, 5000
    mov x14, 10
6:  ldaxr x6, [x9]
    cmp x6, x10
    csel x5, x12, x14, lt
    add x5, x5, x6
    stlxr w13, x5, [x9]
    cbnz w13, 6b
    add x6, x6, x11
    mov x5, 0
    b 8f
7:  stp x3, x4, [sp, 16]
    ldr w0, [x3]
    add x1, sp, 32
    ldr x16, .Lkernel_clock_gettime
    blr x16
    cbnz w0, 5f
    ldr x2, .Lpage
    ldp x3, x4, [sp, 16]
    ldp x5, x6, [sp, 32]
    ldr w9, .Lbillion
    madd x6, x5, x9, x6
    mov x5, x6
8:  ldp x9, x10, [x3, 8]
    ldr x11, [x3, 24]
    dmb ishld                           // The entry is read before the sequence number is read again.
    ldr x12, [x2]
    cmp x12, x4
    b.ne 3b
    sub x5, x5, x9
    add x6, x6, x10
    mov x9, 1000                        // As `Setting::offset_at`, in two parts that fit into 64 bits.
    sdiv x10, x5, x9
    msub x5, x10, x9, x5
    madd x6, x10, x11, x6
    mul x5, x5, x11
    sdiv x5, x5, x9
    add x6, x6, x5
    ldr w9, .Lbillion
    udiv x5, x6, x9
    msub x6, x5, x9, x6
    ldr x1, [sp]
    stp x5, x6, [x1]
    mov x0, 0
5:  ldp x1, x30, [sp], 64
    ret
.Lbillion: .word 1000000000
.org harness_clock_code + 528
.popsection
