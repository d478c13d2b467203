// An S3 server for tests: it keeps what is put by who signs with the one key, each object as a file.
//
// Signatures are checked by the code of MinIO, as the module below has it. Like AWS with object lock, it needs a correct
// Content-MD5. The bucket "elsewhere" is in another region.
//
// With "memory" as its folder, it has the whole API of the module instead, and the bucket "backups".
package main

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
	"github.com/rclone/gofakes3/signature"
)

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: s3 ADDRESS FOLDER KEY-ID SECRET")
	}
	folder := os.Args[2]
	keys := map[string]string{os.Args[3]: os.Args[4]}
	if folder == "memory" {
		backend := s3mem.New()
		if err := backend.CreateBucket(context.Background(), "backups"); err != nil {
			log.Fatal(err)
		}
		log.Fatal(http.ListenAndServe(os.Args[1], gofakes3.New(memory{backend}, gofakes3.WithV4Auth(keys)).Server()))
	}
	signature.StoreKeys(keys)
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/elsewhere/") {
			http.Error(w, "PermanentRedirect", http.StatusMovedPermanently)
			return
		}
		if code := signature.V4SignVerify(r); code != signature.ErrNone {
			log.Printf("%s %s: not let in", r.Method, r.URL.Path)
			http.Error(w, "SignatureDoesNotMatch", http.StatusForbidden)
			return
		}
		if r.Method != http.MethodPut {
			http.Error(w, "MethodNotAllowed", http.StatusMethodNotAllowed)
			return
		}
		path := filepath.Join(folder, filepath.Clean("/"+r.URL.Path))
		if err := put(r, path); err != nil {
			log.Print(err)
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})))
}

type memory struct{ *s3mem.Backend }

// ListBucket takes an empty delimiter for none, as S3 does. The module would list nothing.
func (m memory) ListBucket(ctx context.Context, name string, prefix *gofakes3.Prefix, page gofakes3.ListBucketPage) (*gofakes3.ObjectList, error) {
	if prefix != nil && prefix.Delimiter == "" {
		prefix.HasDelimiter = false
	}
	return m.Backend.ListBucket(ctx, name, prefix, page)
}

// put writes the body, if it is what was signed.
func put(r *http.Request, path string) error {
	if r.Header.Get("Content-MD5") == "" {
		return errors.New("InvalidRequest: a bucket with object lock needs Content-MD5")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(path), ".draft")
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())
	digest, checksum := sha256.New(), md5.New()
	if _, err := io.Copy(io.MultiWriter(draft, digest, checksum), r.Body); err != nil {
		return err
	}
	if err := draft.Close(); err != nil {
		return err
	}
	if hex.EncodeToString(digest.Sum(nil)) != r.Header.Get("X-Amz-Content-Sha256") {
		return os.ErrInvalid
	}
	if base64.StdEncoding.EncodeToString(checksum.Sum(nil)) != r.Header.Get("Content-MD5") {
		return errors.New("BadDigest")
	}
	return os.Rename(draft.Name(), path)
}
