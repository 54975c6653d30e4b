version: v2
lint:
  use: [STANDARD]
  # Third-party definitions of health checks, reflection and error details, which server reflection also serves.
  ignore: [google, grpc]
breaking:
  use: [FILE]
  ignore_unstable_packages: true # peerster.v1alpha
  ignore: [google, grpc]
