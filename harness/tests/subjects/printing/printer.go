// The printer in Go. See README.md.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"runtime/debug"
)

func fail() {
	defer func() { log.Printf("panic: %v\n%s", recover(), debug.Stack()) }()
	panic("no such entry")
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for index := 1; lines.Scan(); index++ {
		go func(index int) {
			for peer := 0; peer < 3; peer++ {
				fmt.Printf("sent %d to %d\n", index, peer)
			}
		}(index)
		if os.Args[1] == "pieces" {
			fmt.Print("applied ", index, ": ")
			fmt.Println(lines.Text())
		} else {
			fmt.Printf("applied %d: %s\n", index, lines.Text())
		}
		if os.Args[1] == "raises" && index == 2 {
			fail()
		}
	}
}
