//! Lines that are narrow, silent or flapping, and clusters that change meanwhile.
