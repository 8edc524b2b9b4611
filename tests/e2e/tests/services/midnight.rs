//! A running cluster passes midnight and New Year. Other tests stay within the working day on which they start.

use jiff::{Timestamp, civil::Date, tz};
use okno_client::v1 as proto;
use okno_e2e::{PATIENCE, cluster::Cluster, desk, eventually, office::Time, people, receipts};
use std::time::{Duration, SystemTime};

/// Checks that the queue starts anew after `day`. Returns a case from each side of that midnight.
async fn pass_the_end_of(day: Date) -> [proto::Case; 2] {
    let next = day.tomorrow().unwrap();
    let midnight = Timestamp::from(next.to_zoned_datetime(tz::offset(7).to_time_zone()).unwrap());
    let left = || SystemTime::try_from(midnight).unwrap().duration_since(desk::now());
    let mut cluster = Cluster::prepare(1);
    let time = Time::of(&mut cluster);
    time.forward(left().unwrap() - Duration::from_secs(1_800));
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let officer = cluster.officer();
    let ticket = async || officer.take_ticket(people::QUIET_OFFICE, people::SERVICE).await.unwrap();
    let (last, before) = (ticket().await, receipts::accepted(&officer, 1, "").await);

    time.forward(left().unwrap() - Duration::from_secs(2));
    eventually("midnight", PATIENCE, async || left().map_or(Ok(()), Err)).await;
    let first = ticket().await;
    assert_eq!([&last.day, &first.day], [&day.to_string(), &next.to_string()]);
    assert_eq!(first.number, last.number);
    assert_eq!(officer.call_next(people::QUIET_OFFICE, "1").await.unwrap().day, first.day);
    receipts::make_ready(&officer, &before).await;
    [before, receipts::accepted(&officer, 2, "").await]
}

#[tokio::test]
async fn the_queue_starts_anew_at_midnight_and_terms_count_from_the_new_day() {
    let [before, after] = pass_the_end_of(people::today()).await;
    assert!(before.number < after.number, "{} and {}", before.number, after.number);
    assert!(before.deadline.unwrap().date < after.deadline.unwrap().date);
}

#[tokio::test]
async fn case_numbers_go_on_at_new_year_and_terms_skip_the_holidays() {
    let eve = people::today().last_of_year();
    let [before, after] = pass_the_end_of(eve).await;
    assert!(before.number < after.number, "{} and {}", before.number, after.number);
    // Both terms begin on the first working day of January.
    assert_eq!(before.deadline.unwrap().date, after.deadline.unwrap().date);
}
