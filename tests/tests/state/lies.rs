//! A state that lies, repeats and loses.
