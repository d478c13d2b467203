package main

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestHomePageGreets(t *testing.T) {
	response := httptest.NewRecorder()
	routes("pod-1").ServeHTTP(response, httptest.NewRequest("GET", "/", nil))
	if want := greeting + ", from pod-1\n"; response.Code != http.StatusOK || response.Body.String() != want {
		t.Fatalf("got %d %q, want 200 %q", response.Code, response.Body, want)
	}
}

func TestStopWaitsForRunningRequests(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	stopped := make(chan error, 1)
	slow := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		stop()
		time.Sleep(100 * time.Millisecond)
		if len(stopped) > 0 {
			t.Error("the server stopped during a request")
		}
	})
	go func() { stopped <- serve(ctx, listener, slow, 0) }()

	response, err := http.Get("http://" + listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if err := <-stopped; err != nil {
		t.Fatal(err)
	}
}
