//! Rate limits for the public pages, per address and in total. The total limit is needed because the same
//! threads render the officers' pages. A refused request consumes no quota.

use okno_http::network_of;
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// A rate limit: the sustained interval between requests, and the burst allowed after an idle period.
type Rate = (Duration, u32);

const PER_ADDRESS: Rate = (Duration::from_millis(500), 60);
const GLOBAL: Rate = (Duration::from_millis(5), 1_000);
/// The number of tracked addresses at which expired entries are pruned. It exceeds the number of requests
/// that [`GLOBAL`] admits during one entry's lifetime.
const ADDRESSES_MAX: usize = 16_384;

#[derive(Default)]
pub struct RateLimiter(Mutex<Quotas>);

/// The rate limiter's state. For each address and for the total, it holds the time until which admitted
/// requests have used up the quota.
#[derive(Default)]
struct Quotas {
    all: Option<Instant>,
    addresses: HashMap<IpAddr, Instant>,
}

/// Charges one request against a limit. Returns the new time until which the quota is used up, or `Err` with
/// the time to wait.
fn charge(used_until: Option<Instant>, (each, burst): Rate, now: Instant) -> Result<Instant, Duration> {
    let next = used_until.map_or(now, |used_until| used_until.max(now)) + each;
    let most = now + each * burst;
    if next <= most { Ok(next) } else { Err(next - most) }
}

impl RateLimiter {
    /// Admits a request from `address`, or returns `Err` with the time to wait.
    pub fn admit(&self, address: IpAddr, now: Instant) -> Result<(), Duration> {
        let address = network_of(address);
        let mut quotas = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let own = charge(quotas.addresses.get(&address).copied(), PER_ADDRESS, now)?;
        quotas.all = Some(charge(quotas.all, GLOBAL, now)?);
        if quotas.addresses.len() >= ADDRESSES_MAX {
            quotas.addresses.retain(|_, used_until| *used_until > now);
        }
        quotas.addresses.insert(address, own);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    #[test]
    fn rate_limits_are_per_client_and_memory_stays_bounded() {
        let (limit, now) = (RateLimiter::default(), Instant::now());
        let address = |n: u32| IpAddr::V4(Ipv4Addr::from_bits(n));
        assert_eq!((0..5_000).filter(|_| limit.admit(address(1), now).is_ok()).count(), 60);
        assert_eq!(limit.admit(address(1), now), Err(PER_ADDRESS.0));
        assert_eq!((2..5_000).filter(|n| limit.admit(address(*n), now).is_ok()).count(), 940);
        for n in 1..100_000 {
            assert_eq!(limit.admit(address(n), now + PER_ADDRESS.0 + GLOBAL.0 * n), Ok(()));
        }
        assert!(limit.0.lock().expect("no panic").addresses.len() <= ADDRESSES_MAX);
    }
}
