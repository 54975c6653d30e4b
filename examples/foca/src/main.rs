//! A node built on foca, a sans-I/O implementation of the SWIM membership protocol (Das et al., 2002).
//!
//! `peerster network run` supplies the network, the clock and the random seed over stdio, in virtual time (see
//! docs/reference/stdio-protocol.md). If addresses are given as arguments, the node runs on a UDP socket instead.
use base64::{Engine, prelude::BASE64_STANDARD as BASE64};
use foca::{AccumulatingRuntime, Config, Foca, Identity, NoCustomBroadcast, OwnedNotification, PostcardCodec, Timer};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::net::UdpSocket;
use std::time::{Duration, Instant};

/// A member's name and the number of times that it has rejoined after being declared down. Members are identified by
/// name because each neighbor sees a different address for the same member.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
struct Member(String, u32);

impl Identity for Member {
    type Addr = String;
    fn renew(&self) -> Option<Self> {
        Some(Member(self.0.clone(), self.1 + 1))
    }
    fn addr(&self) -> String {
        self.0.clone()
    }
    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.1 > other.1
    }
}

struct Node {
    foca: Foca<Member, PostcardCodec, StdRng, NoCustomBroadcast>,
    /// Maps each neighbor's address to its name, or to an empty string if the name is not known yet.
    names: BTreeMap<String, String>,
}

impl Node {
    fn new(start: &Value) -> Node {
        let me = Member(start["name"].as_str().unwrap().into(), 0);
        let random = StdRng::seed_from_u64(start["seed"].as_u64().unwrap());
        let foca = Foca::new(me, Config::new_lan(10.try_into().unwrap()), random, PostcardCodec);
        let peers = start["peers"].as_array().unwrap().iter();
        Node { foca, names: peers.map(|address| (address.as_str().unwrap().into(), String::new())).collect() }
    }

    /// Handles an event and returns the resulting actions.
    fn handle(&mut self, event: &Value) -> Vec<Value> {
        let text = |key: &str| event[key].as_str().unwrap_or_default();
        let mut runtime = AccumulatingRuntime::new();
        let result = match (text("event"), text("timer")) {
            ("start" | "peer", _) | (_, "greet") => {
                self.names.extend(event["add"].as_str().map(|address| (address.into(), String::new())));
                return self.greet();
            }
            ("timer", timer) => self.foca.handle_timer(serde_json::from_str(timer).unwrap(), &mut runtime),
            ("datagram", _) => {
                let data = BASE64.decode(text("data")).unwrap();
                let Ok((name, message)) = postcard::from_bytes::<(String, Vec<u8>)>(&data) else {
                    return vec![];
                };
                self.names.insert(text("from").into(), name.clone());
                match &message[..] {
                    b"name?" => return vec![self.send(text("from"), b"name")],
                    b"name" if self.foca.num_members() == 0 => self.foca.announce(Member(name, 0), &mut runtime),
                    b"name" => Ok(()),
                    _ => self.foca.handle_data(&message, &mut runtime),
                }
            }
            _ => return vec![],
        };
        result.unwrap_or_else(|error| eprintln!("{error}"));
        self.actions(runtime)
    }

    /// Requests the names of unknown neighbors, and retries every 100 ms until all have responded.
    fn greet(&self) -> Vec<Value> {
        let unknown = self.names.iter().filter(|(_, name)| name.is_empty());
        let mut actions: Vec<_> = unknown.map(|(address, _)| self.send(address, b"name?")).collect();
        if !actions.is_empty() {
            actions.push(json!({ "timer": "greet", "after": 100 }));
        }
        actions
    }

    /// Returns an action that sends a message, prefixed with this node's name.
    fn send(&self, address: &str, message: &[u8]) -> Value {
        let data = postcard::to_allocvec(&(&self.foca.identity().0, message)).unwrap();
        json!({ "send": BASE64.encode(data), "to": address })
    }

    fn actions(&self, mut runtime: AccumulatingRuntime<Member>) -> Vec<Value> {
        let mut actions = vec![];
        while let Some((to, message)) = runtime.to_send() {
            let known = self.names.iter().find(|(_, name)| **name == to.0);
            actions.extend(known.map(|(address, _)| self.send(address, &message)));
        }
        while let Some((after, timer)) = runtime.to_schedule() {
            actions.push(json!({ "timer": serde_json::to_string::<Timer<_>>(&timer).unwrap(), "after": after.as_millis() as u64 }));
        }
        while let Some(notice) = runtime.to_notify() {
            actions.push(match notice {
                OwnedNotification::Active => json!({ "print": format!("MemberUp({:?})", self.foca.identity()) }),
                _ => json!({ "print": format!("{notice:?}") }),
            });
        }
        actions
    }
}

fn run_on_socket(address: &str, start: Value) {
    let socket = UdpSocket::bind(address).unwrap();
    let (mut node, mut event) = (Node::new(&start), start);
    let (mut timers, mut buffer) = (BTreeSet::<(Instant, String)>::new(), [0; 65_536]);
    loop {
        for action in node.handle(&event) {
            let text = |key: &str| action[key].as_str().unwrap_or_default();
            if let Some(after) = action["after"].as_u64() {
                timers.insert((Instant::now() + Duration::from_millis(after), text("timer").into()));
            } else if action["to"].is_string() {
                let _ = socket.send_to(&BASE64.decode(text("send")).unwrap(), text("to")); // Treat errors as packet loss.
            } else {
                println!("{}", text("print"));
            }
        }
        let wait = timers.first().map(|(due, _)| due.saturating_duration_since(Instant::now()));
        if wait == Some(Duration::ZERO) {
            event = json!({ "event": "timer", "timer": timers.pop_first().unwrap().1 });
            continue;
        }
        socket.set_read_timeout(wait).unwrap();
        event = match socket.recv_from(&mut buffer) {
            Ok((0, from)) => json!({ "event": "peer", "add": from.to_string() }),
            Ok((size, from)) => json!({ "event": "datagram", "from": from.to_string(), "data": BASE64.encode(&buffer[..size]) }),
            Err(_) => json!({}), // The read timed out, so a timer is due.
        };
    }
}

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if let [address, name, seed, peers @ ..] = &args[..] {
        let peers: Vec<_> = peers.iter().flat_map(|list| list.split(',')).collect();
        let start = json!({ "event": "start", "name": name, "seed": seed.parse::<u64>().unwrap(), "peers": peers });
        return run_on_socket(address, start);
    }
    let mut node = None;
    for line in std::io::stdin().lines() {
        let event = serde_json::from_str(&line.unwrap()).unwrap();
        let actions = node.get_or_insert_with(|| Node::new(&event)).handle(&event);
        actions.iter().for_each(|action| println!("{action}"));
        println!("{}", json!({ "done": true }));
    }
}
