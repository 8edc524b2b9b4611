//! How often published pages may be asked for: by one address, and by all together, since officers' pages are written by the same
//! threads. Who is refused uses up nothing of what the others have.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv6Addr},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// One request in this time, and so many at once after a quiet while.
type Pace = (Duration, u32);

const OF_ADDRESS: Pace = (Duration::from_millis(500), 60);
const OF_ALL: Pace = (Duration::from_millis(5), 1_000);
/// Addresses that are remembered: more than [`OF_ALL`] lets in while one of them is.
const ADDRESSES_MAX: usize = 16_384;

#[derive(Default)]
pub struct Limit(Mutex<Debts>);

/// For each, the moment until which what it has asked for is paid at its pace.
#[derive(Default)]
struct Debts {
    all: Option<Instant>,
    addresses: HashMap<IpAddr, Instant>,
}

/// The debt with one more request; `Err`: how long until there may be one.
fn charged(debt: Option<Instant>, (each, burst): Pace, now: Instant) -> Result<Instant, Duration> {
    let next = debt.map_or(now, |debt| debt.max(now)) + each;
    let most = now + each * burst;
    if next <= most { Ok(next) } else { Err(next - most) }
}

impl Limit {
    /// `Err`: how long to wait.
    pub fn admit(&self, address: IpAddr, now: Instant) -> Result<(), Duration> {
        // A household has a whole network of IPv6.
        let address = match address.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
            address @ IpAddr::V4(_) => address,
        };
        let mut debts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let own = charged(debts.addresses.get(&address).copied(), OF_ADDRESS, now)?;
        debts.all = Some(charged(debts.all, OF_ALL, now)?);
        if debts.addresses.len() >= ADDRESSES_MAX {
            debts.addresses.retain(|_, debt| *debt > now);
        }
        debts.addresses.insert(address, own);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    #[test]
    fn who_asks_too_often_waits_alone_and_memory_stays_bounded() {
        let (limit, now) = (Limit::default(), Instant::now());
        let address = |n: u32| IpAddr::V4(Ipv4Addr::from_bits(n));
        assert_eq!((0..5_000).filter(|_| limit.admit(address(1), now).is_ok()).count(), 60);
        assert_eq!(limit.admit(address(1), now), Err(OF_ADDRESS.0));
        assert_eq!((2..5_000).filter(|n| limit.admit(address(*n), now).is_ok()).count(), 940);
        for n in 1..100_000 {
            assert_eq!(limit.admit(address(n), now + OF_ADDRESS.0 + OF_ALL.0 * n), Ok(()));
        }
        assert!(limit.0.lock().expect("no panic").addresses.len() <= ADDRESSES_MAX);
    }
}
