// The printer in C++. See README.md.
#include <execinfo.h>

#include <iostream>
#include <sstream>
#include <string>
#include <thread>

int main(int argc, char **argv) {
    std::string style = argv[1], command;
    for (int index = 1; std::getline(std::cin, command); index++) {
        std::thread([=] {
            for (int peer = 0; peer < 3; peer++) {
                std::ostringstream line;
                (style == "pieces" ? std::cout : line) << "sent " << index << " to " << peer << std::endl;
                std::cout << line.str() << std::flush;
            }
        }).detach();
        if (style == "pieces") {
            std::cout << "applied " << index << ": ";
            if (index % 16 == 0) std::this_thread::yield();
            std::cout << command << std::endl;
        } else {
            std::cout << "applied " + std::to_string(index) + ": " + command + "\n" << std::flush;
        }
        if (style == "raises" && index == 2) {
            void *frames[8];
            std::cerr << "no such entry\n";
            backtrace_symbols_fd(frames, backtrace(frames, 8), 2);
        }
    }
}
