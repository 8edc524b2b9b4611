//! The binary `okno`: see `okno_node::cli`.

use std::process::ExitCode;

/// The global allocator. A node makes many small allocations from several threads for months, and jemalloc
/// fragments less than the system allocator.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// jemalloc's options. Each arena keeps freed pages for a second instead of ten, which halves the memory that a large file
/// takes. With huge pages, a write needs a tenth less processor time, because memtables miss the TLB less. A node then uses
/// about 50 MiB more, so the many nodes of the tests do without.
#[allow(unsafe_code)]
#[unsafe(export_name = "malloc_conf")]
static ALLOCATOR_OPTIONS: &u8 = &match cfg!(debug_assertions) {
    true => c"dirty_decay_ms:1000",
    false => c"dirty_decay_ms:1000,thp:always,metadata_thp:auto",
}
.to_bytes_with_nul()[0];

fn main() -> ExitCode {
    okno_program::start!();
    // Install the crypto provider first, because all TLS code uses the process-wide default.
    if okno_pki::ring_provider().install_default().is_err() {
        eprintln!("okno: another cryptography provider is installed");
        return ExitCode::FAILURE;
    }
    // The scan worker must stay a single thread, because its sandbox applies to one.
    if std::env::args_os().nth(1).is_some_and(|command| command == "serve") {
        return_memory_when_idle();
        if !cfg!(debug_assertions) {
            // It reads the whole program, so the start does not wait for it.
            std::thread::spawn(put_code_in_huge_pages);
        }
    }
    okno_node::cli::run()
}

/// Asks the kernel to map the program in huge pages. A call touches code all over it, and then needs about a twentieth less
/// processor time. A kernel without huge pages for files refuses, which is harmless.
#[allow(unsafe_code)]
fn put_code_in_huge_pages() {
    /// `MADV_COLLAPSE` of madvise(2), from Linux 6.1 on.
    const COLLAPSE: libc::c_int = 25;
    unsafe extern "C" {
        // The linker defines both.
        static __executable_start: u8;
        static etext: u8;
    }
    let (start, end) = (&raw const __executable_start, &raw const etext);
    // SAFETY: this advice changes neither the contents nor the protection of the pages.
    unsafe { libc::madvise(start.cast_mut().cast(), end.addr() - start.addr(), COLLAPSE) };
}

/// Starts jemalloc's background thread. Without it, freed memory returns to the kernel only during later allocations.
#[allow(unsafe_code)]
fn return_memory_when_idle() {
    use std::{
        ffi::{c_char, c_int, c_void},
        ptr::null_mut,
    };
    unsafe extern "C" {
        fn mallctl(
            name: *const c_char,
            old: *mut c_void,
            old_size: *mut usize,
            new: *mut c_void,
            new_size: usize,
        ) -> c_int;
    }
    let mut is_on = true;
    // SAFETY: the name ends in NUL, and the option is a bool, which the call only reads.
    let code = unsafe {
        mallctl(
            c"background_thread".as_ptr(),
            null_mut(),
            null_mut(),
            (&raw mut is_on).cast(),
            size_of::<bool>(),
        )
    };
    if code != 0 {
        eprintln!("okno: warning: the allocator has no background thread (error {code})");
    }
}
