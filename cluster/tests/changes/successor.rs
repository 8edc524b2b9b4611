//! The choice of a successor, for each reason to hand leadership over.

use super::world::{Packet, World};
use okno_cluster::{
    api::{NodeId, Role},
    core::{
        change::PeerInfo,
        event::Event,
        transfer::{Fitness, Reason, Standing},
    },
};

const REASONS: [Reason; 3] = [Reason::Leaving, Reason::Unfit(Fitness::Full), Reason::Slower];

fn leader(world: &World) -> Option<NodeId> {
    let leads = |id: &NodeId| {
        world.live(*id).is_some_and(|live| matches!(live.driver.role().role, Role::Leader { .. }))
    };
    (1..=3).find(leads)
}

/// Runs some ticks, in which no snapshot arrives.
fn run(world: &mut World, only: NodeId, ticks: usize) {
    for _ in 0..ticks {
        world.tick_one(only);
        while let Some(packet) = world.net.pop_front() {
            if !matches!(packet, Packet::Snapshot { .. }) && !world.cuts.contains(&packet.direction()) {
                world.deliver_packet(packet);
            }
        }
    }
}

fn led_by_2() -> World {
    let mut world = World::default();
    world.found(3);
    run(&mut world, 2, 40);
    assert_eq!(leader(&world), Some(2));
    world
}

/// Asks node 2 to hand over, and returns who leads then. Node 1 is the fastest, and node 3 is much faster too.
fn hand_over(world: &mut World, why: Reason, fitness: [Fitness; 3]) -> Option<NodeId> {
    let standing = |(id, fitness)| (id, Standing { fitness, commit_ms: Some(id), is_much_faster: id != 2 });
    let standings = (1..=3).zip(fitness).map(standing).collect();
    let known = PeerInfo { standings, ..world.peer_info(2).expect("it runs") };
    world.feed(2, vec![Event::PeerInfo(Box::new(known)), Event::Transfer { ticket: 0, why }]);
    run(world, 2, 12);
    leader(world)
}

#[test]
fn a_member_that_receives_a_snapshot_is_passed_over() {
    for why in REASONS {
        let mut world = led_by_2();
        world.tail = Some(2);
        world.crash(1);
        for _ in 0..10 {
            world.propose(2);
            run(&mut world, 2, 1);
        }
        world.start(1);
        run(&mut world, 2, 10);
        assert_eq!(hand_over(&mut world, why, [Fitness::Sound; 3]), Some(3), "{why:?}");
    }
}

#[test]
fn the_fittest_and_then_the_fastest_takes_over_but_only_from_a_worse_or_leaving_leader() {
    use Fitness::{Full, OnBattery, Quarantined, Slow, Sound, Stopped};
    for (why, fitness, expected) in [
        (Reason::Unfit(Full), [Sound, Full, Sound], 1),
        (Reason::Unfit(Full), [Slow, Full, OnBattery], 3),
        (Reason::Unfit(Full), [Full, Full, Stopped], 2),
        (Reason::Unfit(Stopped), [Stopped, Stopped, Full], 3),
        (Reason::Unfit(OnBattery), [Slow, OnBattery, OnBattery], 2),
        (Reason::Unfit(Slow), [Full, Sound, OnBattery], 3),
        (Reason::Slower, [OnBattery, Sound, Slow], 2),
        (Reason::Leaving, [Quarantined, Sound, Stopped], 3),
    ] {
        assert_eq!(hand_over(&mut led_by_2(), why, fitness), Some(expected), "{why:?} {fitness:?}");
    }
}

#[test]
fn a_member_to_which_a_transfer_has_failed_is_passed_over() {
    for why in REASONS {
        let mut world = led_by_2();
        world.cuts.insert((2, 1));
        assert_eq!(hand_over(&mut world, Reason::Named(1), [Fitness::Sound; 3]), Some(2));
        world.cuts.clear();
        run(&mut world, 2, 5);
        assert_eq!(hand_over(&mut world, why, [Fitness::Sound; 3]), Some(3), "{why:?}");
    }
}
