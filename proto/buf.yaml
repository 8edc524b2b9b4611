# Rules of the wire contracts, which `make lint` checks. `released/` holds the contracts of every release as one descriptor
# image each; no later contract may take away or change what stands there.
version: v2
modules:
  - path: .
    # Google owns these names, and no contract imports them.
    excludes:
      - google
lint:
  use:
    - STANDARD
  ignore_only:
    # Clients call it by this name.
    SERVICE_SUFFIX:
      - okno/v1/connectors.proto
breaking:
  use:
    - FILE
  except:
    # Earlier releases have no `go_package`.
    - FILE_SAME_GO_PACKAGE
