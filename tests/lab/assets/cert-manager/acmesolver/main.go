// The page that an ACME server reads, with the flags that the controller gives to its pod.
package main

import (
	"flag"
	"log"

	"k8s.io/klog/v2"

	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
)

func main() {
	var page solver.HTTP01Solver
	flag.IntVar(&page.ListenPort, "listen-port", 8089, "")
	flag.StringVar(&page.Domain, "domain", "", "")
	flag.StringVar(&page.Token, "token", "", "")
	flag.StringVar(&page.Key, "key", "", "")
	flag.Parse()
	log.Fatal(page.Listen(klog.Background()))
}
