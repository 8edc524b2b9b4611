//! A guard against slower commands that needs no clock: how often the benchmark's command allocates while it is decided and applied.

use crate::{
    bench::{Bench, origin},
    node::START_MS,
    world::{document, open_command, request_at},
};
use okno_domain::{case::Case, ids, registry::AnyCommand};
use okno_runtime::cell::CellOutput;
use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
};

/// Allocations of one `AddDocument`: to authorise, decide and encode it; to apply it to a store in memory. A change of either figure
/// is explained in its commit.
const RECORDED: (u64, u64) = (80, 45);
/// Maps grow in steps, so the mean of many is taken.
const COMMANDS: u64 = 200;

thread_local! {
    /// Of this thread alone: other tests run beside it.
    static COUNT: Cell<u64> = const { Cell::new(0) };
}

struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

// SAFETY: every call goes on to the system's allocator unchanged, and counting allocates nothing.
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
        let data = proposed(bench.run(by, command));
        deciding += COUNT.replace(0);
        bench.apply(&data);
        applying += COUNT.get();
    }
    let mean = |sum| (sum + COMMANDS / 2) / COMMANDS;
    assert_eq!((mean(deciding), mean(applying)), RECORDED, "allocations of a command: (deciding, applying)");
}
