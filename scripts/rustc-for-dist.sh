#!/bin/sh
# A RUSTC_WRAPPER that adds thin link-time optimisation to the program `okno` alone. A profile can set that only for all
# programs, and would compile the shared crates again for each of a dozen. Every crate needs -Cembed-bitcode=yes.
# The alignment of 2 MiB lets a node map its code in huge pages.
case " $* " in
*" --crate-name okno "*) exec "$@" -Clto=thin -Clink-arg=-Wl,-z,max-page-size=0x200000 ;;
*) exec "$@" ;;
esac
