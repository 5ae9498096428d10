// The version of the library, which has no constant for it.
package main

import (
	"flag"
	"fmt"
	"log"
	"os/exec"
	"reflect"
	"regexp"
	"runtime"
	"strings"

	"go.etcd.io/etcd/raft"
)

var showsVersion = flag.Bool("version", false, "print the version of the library")

// printVersion derives the version from the path of the library's source: a module, or Debian's package.
func printVersion() {
	address := reflect.ValueOf(raft.NewRawNode).Pointer()
	source, _ := runtime.FuncForPC(address).FileLine(address)
	if module := regexp.MustCompile(`@v([^/]+)`).FindStringSubmatch(source); module != nil {
		fmt.Println("etcd's raft", module[1])
	} else if strings.HasPrefix(source, "/usr/share/gocode/") {
		const format = "${source:Upstream-Version} (Debian's package ${Version})"
		version, err := exec.Command("dpkg-query", "-W", "-f", format, "golang-etcd-server-dev").Output()
		check(err)
		fmt.Println("etcd's raft", string(version))
	} else {
		log.Fatal("the library is neither a module nor Debian's package, so its version is unknown")
	}
}
