//! Quality marks and public pages.
