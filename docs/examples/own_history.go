// Records the operations of concurrent clients, and checks them with `harness check`.
// Copy Operation and CheckOperations into your tests. See docs/how-to/own-history.md.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"
)

// Operation has the fields of porcupine.Operation. A Return of 0 means that the outcome is unknown.
type Operation struct {
	ClientId int
	Input    any
	Call     int64
	Output   any
	Return   int64
}

// CheckOperations reports whether the history is linearizable, and explains the verdict. The options are
// those of `harness check`. The error is not nil if there is no verdict.
func CheckOperations[T any](model string, history []T, options ...string) (bool, string, error) {
	encoded, err := json.Marshal(history)
	if err != nil {
		return false, "", err
	}
	command := exec.Command("harness", append([]string{"check", "-", "--model", model}, options...)...)
	command.Stdin = bytes.NewReader(encoded)
	output, err := command.CombinedOutput()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return true, string(output), nil
	case errors.As(err, &exit) && exit.ExitCode() == 1:
		return false, string(output), nil
	default:
		return false, "", fmt.Errorf("harness check has no verdict: %w\n%s", err, output)
	}
}

// Input and Output need exported fields, because encoding/json omits all others.
type Input struct {
	Op    string
	Key   string
	Value int
}

type Output struct {
	Value int
	Found bool
}

// store stands in for the system under test.
type store struct {
	mutex       sync.Mutex
	values      map[string]int
	losesWrites bool
}

func (s *store) execute(input Input) Output {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	value, found := s.values[input.Key]
	if input.Op == "read" {
		return Output{Value: value, Found: found}
	}
	if !found || !s.losesWrites {
		s.values[input.Key] = input.Value
	}
	return Output{}
}

// record runs four clients that write and read three keys.
func record(system *store) []Operation {
	var history []Operation
	var mutex sync.Mutex
	var clients sync.WaitGroup
	// time.Since uses the monotonic clock.
	start := time.Now()
	for client := 0; client < 4; client++ {
		clients.Add(1)
		go func(client int) {
			defer clients.Done()
			for step := 0; step < 100; step++ {
				input := Input{Op: "read", Key: fmt.Sprint("key-", step/2%3)}
				if step%2 == 0 {
					input.Op, input.Value = "write", 1000*client+step
				}
				operation := Operation{ClientId: client, Input: input, Call: int64(time.Since(start))}
				operation.Output = system.execute(input)
				operation.Return = int64(time.Since(start))
				mutex.Lock()
				history = append(history, operation)
				mutex.Unlock()
			}
		}(client)
	}
	clients.Wait()
	return history
}

func main() {
	losesWrites := flag.Bool("lose-writes", false, "plant a bug: keep only the first write of each key")
	flag.Parse()
	history := record(&store{values: map[string]int{}, losesWrites: *losesWrites})
	ok, explanation, err := CheckOperations("register", history)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	fmt.Print(explanation)
	if !ok {
		os.Exit(1)
	}
}
