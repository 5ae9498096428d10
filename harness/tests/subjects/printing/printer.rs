//! The printer in Rust. See README.md.

fn main() {
    let style = std::env::args().nth(1).unwrap();
    for (command, index) in std::io::stdin().lines().map(Result::unwrap).zip(1..) {
        let raises = style == "raises" && index == 2;
        std::thread::spawn(move || {
            (0..3).for_each(|peer| println!("sent {index} to {peer}"));
            assert!(!raises, "no such entry");
        });
        if style == "pieces" {
            print!("applied {index}: ");
            if index % 16 == 0 {
                std::thread::yield_now();
            }
            println!("{command}");
        } else {
            println!("applied {index}: {command}");
        }
    }
}
