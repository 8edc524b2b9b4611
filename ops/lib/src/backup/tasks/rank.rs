//! The order in which nodes take on backup work.

/// This node's view of the cluster's members, from which it computes its [`rank`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberView {
    pub own: u64,
    pub leader: Option<u64>,
    /// The members that this node is connected to, including itself.
    pub connected: Vec<u64>,
}

/// Returns this node's position in the order in which nodes take on backup work, starting at 0. Returns
/// `None` if there is no leader, in which case no work is started.
pub fn rank(member_view: &MemberView) -> Option<u32> {
    let leader = member_view.leader?;
    let mut order: Vec<u64> = member_view.connected.clone();
    order.sort_by_key(|id| (*id == leader, *id));
    order.dedup();
    order.iter().position(|id| *id == member_view.own).and_then(|position| u32::try_from(position).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn followers_come_first_in_order_of_their_ids() {
        let at =
            |own, leader, connected: &[u64]| rank(&MemberView { own, leader, connected: connected.to_vec() });
        assert_eq!(at(1, Some(1), &[1, 2, 3]), Some(2), "the leader is last");
        assert_eq!(at(2, Some(1), &[3, 1, 2]), Some(0));
        assert_eq!(at(3, Some(1), &[1, 2, 3]), Some(1));
        assert_eq!(at(3, Some(1), &[1, 3]), Some(0), "node 2 is away");
        assert_eq!(at(1, Some(1), &[1]), Some(0), "alone");
        assert_eq!(at(2, None, &[1, 2, 3]), None, "nobody leads");
    }
}
