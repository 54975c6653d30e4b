# Passing cars: the network is never fully connected, but a warning still reaches every car because cars relay it when
# they meet.
#
# The eastbound cars can never reach each other. Westbound cars pick up the warning from the first car and relay it to
# the others. Each encounter lasts about 1.4 seconds. The cars exchange version vectors as soon as a link appears, and
# anti-entropy repeats the exchange if a packet is lost.
#
# Use `--set loss=50% --runs 20` to see some encounters end before the cars exchange messages, and add `--set
# antiEntropy=2s` to see most runs fail. Replace `paths` with `randomWaypoint: { width: 600, height: 600, speed: 10-20
# }` to simulate random movement.
name: cars
description: Eastbound cars are too far apart to reach each other. Oncoming cars carry the warning to the cars behind.

nodes: [east1, east2, east3, east4, west1, west2, west3]
links: { delay: 20-30 ms }
settings: { antiEntropy: 300 ms }

mobility:
  range: 100 # meters
  until: 14 s
  step: 100 ms
  move:
    # Eastbound cars drive at 40 m/s and westbound cars at 100 m/s. Cars in a lane are 400 m apart, and the lanes are
    # 10 m apart.
    paths:
      - { node: east1, waypoints: [[0, 1200, 0], [14 s, 1760, 0]] }
      - { node: east2, waypoints: [[0, 800, 0], [14 s, 1360, 0]] }
      - { node: east3, waypoints: [[0, 400, 0], [14 s, 960, 0]] }
      - { node: east4, waypoints: [[0, 0, 0], [14 s, 560, 0]] }
      - { node: west1, waypoints: [[0, 1500, 10], [14 s, 100, 10]] }
      - { node: west2, waypoints: [[0, 1900, 10], [14 s, 500, 10]] }
      - { node: west3, waypoints: [[0, 2300, 10], [14 s, 900, 10]] }

workload:
  from: east1
  once: 0
  text: ice on the bridge

end: 14 s
assert:
  - inOrder
  - coverage: { to: east4, at: 5 s, atMost: 0% } # no other car has passed yet
  - delivered: { to: "east*", by: 13 s } # every eastbound car eventually receives the warning
  - delivered: { to: "west*", by: 13 s }
