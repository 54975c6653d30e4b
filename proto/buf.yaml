version: v2
lint:
  use: [STANDARD]
  # Other people's files, served by reflection so that a client can read health, reflection and error details without files.
  ignore: [google, grpc]
breaking:
  use: [FILE]
  ignore_unstable_packages: true # peerster.v1alpha
  ignore: [google, grpc]
