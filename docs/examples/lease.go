// A store of registers with read leases, for clock faults to break.
//
// The first node holds the registers. The other nodes forward writes, and serve reads from a cache while their
// lease lasts. A write waits until all leases on its register have expired.
//
// With the argument "wall", a lease ends at a time of day, so a clock that is behind causes stale reads. With
// "monotonic", a lease is a duration, and only a clock with the wrong rate causes them.
package main

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"
)

const lease = 40 * time.Millisecond

type register struct {
	sync.Mutex
	value  string
	expiry time.Time
}

var registers sync.Map

// lock returns the locked register of a request.
func lock(request *http.Request) *register {
	found, _ := registers.LoadOrStore(request.URL.Path, &register{value: "null"})
	found.(*register).Lock()
	return found.(*register)
}

func servePrimary(response http.ResponseWriter, request *http.Request) {
	r := lock(request)
	defer r.Unlock()
	if value := request.URL.Query().Get("value"); value != "" {
		time.Sleep(time.Until(r.expiry))
		r.value = value
	} else {
		r.expiry = time.Now().Add(lease)
		response.Header().Set("Lease-Expiry", strconv.FormatInt(r.expiry.UnixNano(), 10))
	}
	fmt.Fprintf(response, `{"value": %s}`, r.value)
}

// fetch returns the primary's response, and the end of the lease on the primary's wall clock.
func fetch(url string) (string, time.Time, error) {
	response, err := http.Get(url)
	if err != nil {
		return "", time.Time{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	expiry, _ := strconv.ParseInt(response.Header.Get("Lease-Expiry"), 10, 64)
	return string(body), time.Unix(0, expiry), err
}

// read serves a register from the cache, and renews an expired lease.
func read(request *http.Request, url string, clock string) (string, error) {
	r := lock(request)
	defer r.Unlock()
	if now := time.Now(); !now.Before(r.expiry) {
		body, expiry, err := fetch(url)
		if err != nil {
			return "", err
		}
		if clock == "monotonic" {
			expiry = now.Add(lease)
		}
		r.value, r.expiry = body, expiry
	}
	return r.value, nil
}

func main() {
	own, primary, clock := os.Args[1], os.Args[2], os.Args[3]
	serveCache := func(response http.ResponseWriter, request *http.Request) {
		url := "http://" + primary + request.URL.RequestURI()
		var body string
		var err error
		if request.URL.Query().Has("value") {
			body, _, err = fetch(url)
		} else {
			body, err = read(request, url, clock)
		}
		if err != nil {
			response.WriteHeader(http.StatusBadGateway)
		}
		io.WriteString(response, body)
	}
	if own == primary {
		log.Fatal(http.ListenAndServe(own, http.HandlerFunc(servePrimary)))
	}
	log.Fatal(http.ListenAndServe(own, http.HandlerFunc(serveCache)))
}
