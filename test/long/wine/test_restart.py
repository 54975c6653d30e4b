"""Tests the lock, the log and the recovery of a data directory, whose system calls differ on Windows."""


def test_restarted_node_keeps_its_messages(peerster_node, tmp_path):
    node = peerster_node("alice", data=tmp_path)
    node.send("before")
    node.restart()
    node.send("after")
    assert [message.text for message in node.messages()] == ["before", "after"]
