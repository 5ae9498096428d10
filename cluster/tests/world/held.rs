//! Held messages between real sockets. The switch and the proxies pass the same tests.

use crate::suite::{eventually, tests};
use cluster::Backend;
use cluster::network::{Addressing, HeldNetwork, MessageId, Network, Protocol};
use nix::sched::{CloneFlags, setns};
use socket2::{Domain, Socket, Type};
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddrV4, TcpListener, TcpStream, UdpSocket};
use std::time::Duration;

tests![
    datagrams_are_copied_lost_and_answered,
    a_connection_is_accepted_with_its_first_message_and_closed_after_its_last,
    a_server_may_speak_first_and_a_lost_message_resets_both_ends,
    a_message_beyond_all_buffers_arrives_whole,
];

const PORT: u16 = 7001;
const TIMEOUT: Option<Duration> = Some(Duration::from_secs(60));

fn network() -> Network {
    let nodes = ["n1", "n2"].map(str::to_owned);
    match crate::BACKEND {
        Backend::Switch => Network::start(&nodes, 1),
        _ => Network::start_proxies(&nodes, &[vec![PORT], vec![PORT]], Addressing::Translated, 1),
    }
    .unwrap()
}

fn socket(network: &Network, node: &str, kind: Type, port: u16) -> Socket {
    let open = || {
        let mut address = SocketAddrV4::new(network.ip(node), port);
        match network.router(node) {
            Some(router) => address = router.bind(address).unwrap(),
            None => setns(network.namespace(node), CloneFlags::CLONE_NEWNET).unwrap(),
        }
        let socket = Socket::new(Domain::IPV4, kind, None).unwrap();
        socket.set_reuse_address(kind == Type::STREAM).unwrap();
        socket.set_read_timeout(TIMEOUT).unwrap();
        socket.bind(&address.into()).unwrap();
        socket
    };
    std::thread::scope(|scope| scope.spawn(open).join().unwrap())
}

/// Where n1 reaches n2.
fn destination(network: &Network, protocol: Protocol) -> SocketAddrV4 {
    let address = SocketAddrV4::new(network.ip("n2"), PORT);
    network
        .router("n1")
        .map_or(address, |router| router.connect(protocol, address).unwrap())
}

fn connect(network: &Network) -> (TcpStream, TcpListener) {
    let dial = || {
        let socket = socket(network, "n1", Type::STREAM, 0);
        socket
            .connect(&destination(network, Protocol::Tcp).into())
            .map(|()| socket.into())
    };
    assert_eq!(dial().unwrap_err().kind(), ErrorKind::ConnectionRefused);
    let listener = socket(network, "n2", Type::STREAM, PORT);
    listener.listen(1).unwrap();
    (dial().unwrap(), listener.into())
}

/// Waits for the next message of a node.
fn sent(held: &HeldNetwork<'_>, node: usize, text: &str) -> MessageId {
    eventually("the node has sent", || held.has_sent(node));
    let message = held.take_events().sent.remove(0);
    assert_eq!(
        (message.from, message.to, &*message.payload),
        (node, 1 - node, text.as_bytes())
    );
    message.id
}

fn deliver(held: &HeldNetwork<'_>, id: MessageId) {
    held.deliver_alone(id);
    held.exchange();
}

fn has_input(socket: &impl std::os::fd::AsFd) -> bool {
    use nix::poll::{PollFd, PollFlags, poll};
    poll(&mut [PollFd::new(socket.as_fd(), PollFlags::POLLIN)], 0_u8).unwrap() > 0
}

fn datagrams_are_copied_lost_and_answered() {
    let network = network();
    let held = network.hold().unwrap();
    let [client, server] = [("n1", 0), ("n2", PORT)]
        .map(|(node, port)| UdpSocket::from(socket(&network, node, Type::DGRAM, port)));
    client.connect(destination(&network, Protocol::Udp)).unwrap();
    client.send(b"prepare").unwrap();
    let request = sent(&held, 0, "prepare");
    let [copy, lost, late] = [(); 3].map(|()| held.duplicate(request).unwrap());
    held.lose(lost);
    for id in [request, copy] {
        deliver(&held, lost);
        assert!(!has_input(&server));
        deliver(&held, id);
        server
            .send_to(b"ok", server.recv_from(&mut [0; 9]).unwrap().1)
            .unwrap();
        deliver(&held, sent(&held, 1, "ok"));
        assert_eq!(client.recv(&mut [0; 9]).unwrap(), 2);
    }
    drop(server);
    deliver(&held, late);
    assert_eq!(held.take_events().lost, [late]);
}

fn a_connection_is_accepted_with_its_first_message_and_closed_after_its_last() {
    let network = network();
    let held = network.hold().unwrap();
    let (mut client, listener) = connect(&network);
    let ids = ["prepare ", "accept"].map(|text| {
        client.write_all(text.as_bytes()).unwrap();
        sent(&held, 0, text)
    });
    drop(client);
    held.release_control();
    held.exchange();
    assert!(!has_input(&listener));
    ids.into_iter().for_each(|id| deliver(&held, id));
    held.release_control();
    held.exchange();
    assert_eq!(
        std::io::read_to_string(listener.accept().unwrap().0).unwrap(),
        "prepare accept"
    );
}

fn a_server_may_speak_first_and_a_lost_message_resets_both_ends() {
    let network = network();
    let held = network.hold().unwrap();
    let (client, listener) = connect(&network);
    eventually("the handshake ends", || held.release_control());
    held.exchange();
    let mut server = listener.accept().unwrap().0;
    server.write_all(b"hello").unwrap();
    held.lose(sent(&held, 1, "hello"));
    held.exchange();
    for mut end in [client, server] {
        assert_eq!(end.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
    }
}

fn a_message_beyond_all_buffers_arrives_whole() {
    let network = network();
    let held = network.hold().unwrap();
    let ((mut client, listener), text) = (connect(&network), "0123456".repeat(150_000));
    let reader = std::thread::spawn(move || std::io::read_to_string(listener.accept().unwrap().0).unwrap());
    client.write_all(text.as_bytes()).unwrap();
    drop(client);
    eventually("all has arrived", || {
        held.take_events()
            .sent
            .iter()
            .for_each(|message| held.deliver(message.id));
        held.release_control();
        held.exchange();
        reader.is_finished()
    });
    assert!(reader.join().unwrap() == text);
}
