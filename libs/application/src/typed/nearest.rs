//! Suggests the known code or name that a mistyped one may mean.

/// A shorter text resembles everything.
const LETTERS_MIN: usize = 3;

/// Returns the value whose key is closest to `wanted`, if the difference could be a typo. The caller folds `wanted`
/// and the keys alike.
pub fn nearest<K: AsRef<str>, T: Ord>(wanted: &str, known: impl IntoIterator<Item = (K, T)>) -> Option<T> {
    let letters = Some(wanted.chars().count()).filter(|letters| *letters >= LETTERS_MIN)?;
    // Allow a fifth of the letters to differ, from one to three. With more, something else was meant.
    let max_distance = (letters / 5).clamp(1, 3);
    let alike =
        known.into_iter().filter(|(key, _)| key.as_ref().chars().count().abs_diff(letters) <= max_distance);
    let distances = alike.map(|(key, value)| (strsim::osa_distance(wanted, key.as_ref()), value));
    distances.filter(|(distance, _)| *distance <= max_distance).min().map(|(_, value)| value)
}
