//! A performance regression test that needs no clock. It counts the allocations of the benchmark's command
//! while it is decided and applied.

use crate::{
    bench::{Bench, origin},
    node::START_MS,
    world::{document, open_command, request_at},
};
use okno_domain::{case::Case, ids, registry::AnyCommand};
use okno_runtime::cell::{AnyCell, CellOutput};
use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
};

/// The expected allocations of one `AddDocument`: first to authorise, decide and encode it, then to apply it
/// to an in-memory store. Explain any change to these numbers in the commit message.
const RECORDED: (u64, u64) = (66, 45);
/// The number of commands averaged over, because maps grow in steps.
const COMMANDS: u64 = 200;

thread_local! {
    /// The allocation count. It is per thread, because other tests run in parallel.
    static COUNT: Cell<u64> = const { Cell::new(0) };
}

struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

// SAFETY: every call is passed to the system allocator unchanged, and counting does not allocate.
#[expect(unsafe_code, reason = "an allocator is an unsafe trait")]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        COUNT.set(COUNT.get() + 1);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[test]
fn a_command_allocates_as_often_as_is_recorded() {
    let (anna, request) = (origin("operator", "anna"), request_at(START_MS, 1));
    let mut bench = Bench::<Case>::new(&ids::case_id(&anna.principal, request));
    let proposed = |output| match output {
        CellOutput::Proposed { data, .. } => data,
        other => panic!("{other:?}"),
    };
    let opened = proposed(bench.run_as(anna.clone(), AnyCommand::Case(open_command(None)), request));
    bench.apply(&opened);
    let (mut deciding, mut applying) = (0, 0);
    for _ in 0..COMMANDS {
        let (by, command) = (anna.clone(), document(&"x".repeat(860)));
        COUNT.set(0);
        let input = bench.input(by, command);
        let data = proposed(bench.cell.handle(&input, &bench.env));
        deciding += COUNT.replace(0);
        bench.apply(&data);
        applying += COUNT.get();
    }
    let mean = |sum| (sum + COMMANDS / 2) / COMMANDS;
    assert_eq!((mean(deciding), mean(applying)), RECORDED, "allocations of a command: (deciding, applying)");
}
