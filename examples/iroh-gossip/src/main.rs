//! A node built on the sans-I/O protocol core of iroh-gossip, which uses HyParView for membership and Plumtree for
//! broadcast. `peerster network run` supplies the network and the clock over stdio, in virtual time (see
//! docs/reference/stdio-protocol.md).
use base64::{Engine, prelude::BASE64_STANDARD as BASE64};
use iroh_gossip::proto::{Command, Config, Event, InEvent, OutEvent, PeerData, Scope, State, Timer, TopicId};
use n0_future::time::{Duration, Instant};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use std::net::SocketAddrV4;

struct Node {
    gossip: State<SocketAddrV4, StdRng>,
    topic: TopicId,
    timers: Vec<Timer<SocketAddrV4>>,
    started: Instant,
}

impl Node {
    fn new(start: &Value) -> Node {
        let address = start["address"].as_str().unwrap().parse().unwrap();
        let random = StdRng::seed_from_u64(start["seed"].as_u64().unwrap());
        let gossip = State::new(address, PeerData::default(), Config::default(), random);
        Node { gossip, topic: TopicId::from_bytes([0; 32]), timers: vec![], started: Instant::now() }
    }

    /// Handles an event and returns the resulting actions.
    fn handle(&mut self, event: &Value) -> Vec<Value> {
        let text = |key: &str| event[key].as_str().unwrap_or_default();
        let data = BASE64.decode(text("data")).unwrap();
        let mut actions = vec![];
        let input = match text("event") {
            // The node with the lowest address is the bootstrap node. All other nodes join through it.
            "start" => {
                let first = event["peers"].as_array().unwrap().iter().map(|peer| peer.as_str().unwrap().parse().unwrap()).min();
                InEvent::Command(self.topic, Command::Join(first.filter(|first| first < self.gossip.me()).into_iter().collect()))
            }
            "datagram" if data.is_empty() => InEvent::PeerDisconnected(text("from").parse().unwrap()),
            "datagram" => match postcard::from_bytes(&data) {
                Ok(message) => InEvent::RecvMessage(text("from").parse().unwrap(), message),
                Err(_) => return actions, // Ignore malformed datagrams.
            },
            "timer" => InEvent::TimerExpired(self.timers[text("timer").parse::<usize>().unwrap()].clone()),
            "send" => {
                actions.push(json!({ "print": format!("HAVE {}", text("text")) }));
                InEvent::Command(self.topic, Command::Broadcast(text("text").to_string().into(), Scope::Swarm))
            }
            _ => return actions,
        };
        let now = self.started + Duration::from_millis(event["now"].as_u64().unwrap());
        for output in self.gossip.handle(input, now, None) {
            actions.push(match output {
                OutEvent::SendMessage(to, message) => {
                    json!({ "send": BASE64.encode(postcard::to_allocvec(&message).unwrap()), "to": to.to_string() })
                }
                // An empty datagram notifies the peer of the disconnect, as closing a real connection would.
                OutEvent::DisconnectPeer(peer) => json!({ "send": "", "to": peer.to_string() }),
                OutEvent::ScheduleTimer(after, timer) => {
                    self.timers.push(timer);
                    json!({ "timer": (self.timers.len() - 1).to_string(), "after": after.as_millis() as u64 })
                }
                OutEvent::EmitEvent(_, Event::Received(message)) => {
                    json!({ "print": format!("HAVE {}", String::from_utf8_lossy(&message.content)) })
                }
                _ => continue,
            });
        }
        actions
    }
}

fn main() {
    let mut node = None;
    for line in std::io::stdin().lines() {
        let event = serde_json::from_str(&line.unwrap()).unwrap();
        let actions = node.get_or_insert_with(|| Node::new(&event)).handle(&event);
        actions.iter().for_each(|action| println!("{action}"));
        println!("{}", json!({ "done": true }));
    }
}
