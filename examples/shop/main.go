// Shop is a small web backend. It answers with a greeting and the name of its pod.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const greeting = "Welcome to the shop"

const (
	// The gateway still sends requests for a moment after Kubernetes has told the pod to stop.
	stopDelay = 5 * time.Second
	// Both together must stay below the 30 seconds after which Kubernetes kills the pod.
	stopTimeout = 20 * time.Second
)

func main() {
	pod, err := os.Hostname()
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", ":8080")
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	log.Print("listening on ", listener.Addr())
	if err := serve(ctx, listener, routes(pod), stopDelay); err != nil {
		log.Fatal(err)
	}
}

func routes(pod string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s, from %s\n", greeting, pod)
	})
	return mux
}

// serve accepts requests until delay has passed after the end of ctx. Then it finishes those that are running.
func serve(ctx context.Context, listener net.Listener, handler http.Handler, delay time.Duration) error {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	time.Sleep(delay)
	deadline, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	return server.Shutdown(deadline)
}
