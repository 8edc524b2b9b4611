//! Shrinks a failing sequence of steps.

/// Deletes steps for as long as `fails` says that the rest still fails, and keeps the order of the others.
pub fn shrink<T: Clone>(mut steps: Vec<T>, mut fails: impl FnMut(&[T]) -> bool) -> Vec<T> {
    for length in [16, 4, 1, 2, 1] {
        for start in (0..steps.len()).step_by(length).rev() {
            let mut shorter = steps.clone();
            shorter.drain(start..steps.len().min(start + length));
            if fails(&shorter) {
                steps = shorter;
            }
        }
    }
    steps
}
