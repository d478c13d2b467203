// Writes a vulnerability database for Trivy, in schema 2, to the folder in its argument. The only advisory is made up.
package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"
)

const (
	id = "CVE-2099-0001"
	// Trivy reads all buckets that start with the name of a package's ecosystem.
	source   = "go::Lab"
	module   = "example.com/leaky"
	advisory = `{"VulnerableVersions": ["<1.0.1"], "PatchedVersions": ["1.0.1"]}`
	details  = `{"Title": "leaky: made-up flaw for tests", "Description": "This vulnerability doesn't exist.",
		"Severity": "CRITICAL", "VendorSeverity": {"lab": 4}, "References": ["https://example.com/advisories/1"]}`
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	db := must(bolt.Open(filepath.Join(os.Args[1], "trivy.db"), 0o644, nil))
	tx := must(db.Begin(true))
	bucket := func(name string) *bolt.Bucket { return must(tx.CreateBucket([]byte(name))) }
	check(must(bucket(source).CreateBucket([]byte(module))).Put([]byte(id), []byte(advisory)))
	check(bucket("vulnerability").Put([]byte(id), []byte(details)))
	check(bucket("data-source").Put([]byte(source), []byte(`{"ID": "lab", "Name": "Lab", "URL": "https://example.com"}`)))
	check(tx.Commit())
	check(db.Close())

	now := time.Now().UTC().Format(time.RFC3339Nano)
	metadata := fmt.Sprintf(`{"Version": 2, "UpdatedAt": %[1]q, "NextUpdate": %[1]q, "DownloadedAt": %[1]q}`, now)
	check(os.WriteFile(filepath.Join(os.Args[1], "metadata.json"), []byte(metadata), 0o644))
}
