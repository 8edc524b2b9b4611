//! An officer signs in the page.
