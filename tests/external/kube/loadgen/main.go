// Command loadgen measures the throughput and latency of an API server. Like client-go, it uses net/http with HTTP/2
// and one transport per client. It reads a Job as JSON from stdin and writes a Result as JSON to stdout.
package main

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
)

// Request is a request template. In Path and Body, "{n}" expands to a unique number and "{i}" to the client index.
type Request struct {
	Method      string `json:"method"`
	Path        string `json:"path"`
	ContentType string `json:"contentType"`
	Body        string `json:"body"`
}

// Job describes the load to generate.
type Job struct {
	URL   string `json:"url"`
	Token string `json:"token"`
	// Work is "requests" (repeat one request), "pages" (follow continue tokens) or "watch".
	Work    string  `json:"work"`
	Request Request `json:"request"`
	Clients int     `json:"clients"`
	// Set either Seconds, the duration after a warm-up of one tenth of it, or Total, the number of requests.
	Seconds float64 `json:"seconds"`
	Total   int64   `json:"total"`
	// From is the number after which the values of "{n}" start.
	From int64 `json:"from"`
	// A watch job spreads Watchers over Connections and sends Total writes. Each write waits for all watchers.
	Watchers    int    `json:"watchers"`
	Connections int    `json:"connections"`
	WatchPath   string `json:"watchPath"`
	// Mark is the text that precedes the number of the write in each watch event.
	Mark string `json:"mark"`
	// Identity disables gzip, which client-go requests by default.
	Identity bool `json:"identity"`
}

// Result holds the measurements of a job.
type Result struct {
	Requests  int64   `json:"requests"`
	Seconds   float64 `json:"seconds"`
	PerSecond float64 `json:"perSecond"`
	Bytes     int64   `json:"bytes"`
	// Latency percentiles in milliseconds.
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	Max  float64 `json:"max"`
	Next int64   `json:"next"`
}

func main() {
	var job Job
	if err := json.NewDecoder(os.Stdin).Decode(&job); err != nil {
		fail(err)
	}
	var result Result
	var err error
	switch job.Work {
	case "requests":
		result, err = measureRequests(&job, sendRequest)
	case "pages":
		result, err = measureRequests(&job, readPages)
	case "watch":
		result, err = watch(&job)
	default:
		err = fmt.Errorf("unknown work %q", job.Work)
	}
	if err != nil {
		fail(err)
	}
	_ = json.NewEncoder(os.Stdout).Encode(result)
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "loadgen:", err)
	os.Exit(1)
}

// newClient returns a client with a dedicated connection, configured like the transport of client-go.
func newClient(job *Job) (*http.Client, error) {
	t := &http.Transport{
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true},
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 25,
		DisableCompression:  job.Identity,
	}
	h2, err := http2.ConfigureTransports(t)
	if err != nil {
		return nil, err
	}
	h2.ReadIdleTimeout = 30 * time.Second
	h2.PingTimeout = 15 * time.Second
	return &http.Client{Transport: t}, nil
}

func (job *Job) open(client *http.Client, r *Request, path, body string) (*http.Response, error) {
	var reader io.Reader
	if body != "" {
		reader = strings.NewReader(body)
	}
	req, err := http.NewRequest(r.Method, job.URL+path, reader)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+job.Token)
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "loadgen/v1 (linux/amd64)")
	if r.ContentType != "" {
		req.Header.Set("Content-Type", r.ContentType)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= 300 {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 2000))
		resp.Body.Close()
		return nil, fmt.Errorf("%s %s: %d %s", r.Method, path, resp.StatusCode, text)
	}
	if resp.ProtoMajor != 2 {
		resp.Body.Close()
		return nil, errors.New("the server did not negotiate HTTP/2")
	}
	return resp, nil
}

func expandTemplate(text string, n int64, client int) string {
	text = strings.ReplaceAll(text, "{n}", strconv.FormatInt(n, 10))
	return strings.ReplaceAll(text, "{i}", strconv.Itoa(client))
}

// sendRequest sends the job's request and returns the size of the response in bytes.
func sendRequest(job *Job, client *http.Client, n int64, i int, buffer []byte) (int64, error) {
	resp, err := job.open(client, &job.Request, expandTemplate(job.Request.Path, n, i), expandTemplate(job.Request.Body, n, i))
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	return io.CopyBuffer(onlyWriter{io.Discard}, resp.Body, buffer)
}

// onlyWriter hides ReadFrom, so that the given buffer is used.
type onlyWriter struct{ io.Writer }

var continuePattern = regexp.MustCompile(`"continue":\s*"([^"]+)"`)

// edges retains the first and last bytes written to it, because list metadata can be at either end of a response.
type edges struct {
	head, tail []byte
	n          int64
}

const edge = 2048

func (e *edges) Write(p []byte) (int, error) {
	e.n += int64(len(p))
	if room := edge - len(e.head); room > 0 {
		e.head = append(e.head, p[:min(room, len(p))]...)
	}
	if len(p) >= edge {
		e.tail = append(e.tail[:0], p[len(p)-edge:]...)
	} else if e.tail = append(e.tail, p...); len(e.tail) > edge {
		e.tail = e.tail[len(e.tail)-edge:]
	}
	return len(p), nil
}

// readPages reads every page of a list and returns the total size in bytes.
func readPages(job *Job, client *http.Client, n int64, i int, buffer []byte) (int64, error) {
	path, total := expandTemplate(job.Request.Path, n, i), int64(0)
	for token := ""; ; {
		at := path
		if token != "" {
			at += "&continue=" + token
		}
		resp, err := job.open(client, &job.Request, at, "")
		if err != nil {
			return 0, err
		}
		var ends edges
		_, err = io.CopyBuffer(&ends, resp.Body, buffer)
		resp.Body.Close()
		if err != nil {
			return 0, err
		}
		total += ends.n
		found := continuePattern.FindSubmatch(ends.head)
		if found == nil {
			found = continuePattern.FindSubmatch(ends.tail)
		}
		if found == nil {
			return total, nil
		}
		token = string(found[1])
	}
}

type requestFunc func(job *Job, client *http.Client, n int64, i int, buffer []byte) (int64, error)

func measureRequests(job *Job, do requestFunc) (Result, error) {
	var (
		wg       sync.WaitGroup
		counter  atomic.Int64
		total    atomic.Int64
		failed   atomic.Pointer[error]
		measured = make([][]time.Duration, job.Clients)
	)
	clients := make([]*http.Client, job.Clients)
	for i := range clients {
		c, err := newClient(job)
		if err != nil {
			return Result{}, err
		}
		// Connect first, to exclude the TLS handshake from the measurement.
		warm := Request{Method: "GET"}
		resp, err := job.open(c, &warm, "/version", "")
		if err != nil {
			return Result{}, err
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		clients[i] = c
	}
	counter.Store(job.From)
	startedAt := time.Now()
	from := startedAt.Add(time.Duration(job.Seconds * 0.1 * float64(time.Second)))
	until := from.Add(time.Duration(job.Seconds * float64(time.Second)))
	for i := range clients {
		wg.Add(1)
		go func() {
			defer wg.Done()
			buffer := make([]byte, 128*1024)
			for failed.Load() == nil {
				n := counter.Add(1)
				if job.Total > 0 && n > job.From+job.Total {
					return
				}
				start := time.Now()
				if job.Total == 0 && !start.Before(until) {
					return
				}
				bytes, err := do(job, clients[i], n, i, buffer)
				end := time.Now()
				if err != nil {
					failed.CompareAndSwap(nil, &err)
					return
				}
				if job.Total > 0 || (!start.Before(from) && !end.After(until)) {
					measured[i] = append(measured[i], end.Sub(start))
					total.Add(bytes)
				}
			}
		}()
	}
	wg.Wait()
	if err := failed.Load(); err != nil {
		return Result{}, *err
	}
	seconds := job.Seconds
	if job.Total > 0 {
		seconds = time.Since(startedAt).Seconds()
	}
	var all []time.Duration
	for _, m := range measured {
		all = append(all, m...)
	}
	result := latencies(all)
	result.Seconds, result.Bytes, result.Next = seconds, total.Load(), counter.Load()
	result.PerSecond = float64(result.Requests) / seconds
	return result, nil
}

func latencies(all []time.Duration) Result {
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	at := func(q float64) float64 {
		if len(all) == 0 {
			return 0
		}
		return float64(all[min(len(all)-1, int(q*float64(len(all))))].Microseconds()) / 1000
	}
	return Result{Requests: int64(len(all)), P50: at(0.5), P90: at(0.9), P99: at(0.99), Max: at(1)}
}

// watch opens the watchers and sends writes sequentially. It measures the time from sending each write until each
// watcher receives its event.
func watch(job *Job) (Result, error) {
	var (
		mark    = []byte(job.Mark)
		opened  sync.WaitGroup
		seen    = make(chan time.Time, job.Watchers)
		failed  = make(chan error, job.Watchers)
		current atomic.Int64
		stopped atomic.Bool
		bytesIn atomic.Int64
	)
	resourceVersion, err := currentVersion(job)
	if err != nil {
		return Result{}, err
	}
	clients := make([]*http.Client, job.Connections)
	for i := range clients {
		if clients[i], err = newClient(job); err != nil {
			return Result{}, err
		}
	}
	for w := range job.Watchers {
		opened.Add(1)
		go func() {
			get := Request{Method: "GET"}
			resp, err := job.open(clients[w%len(clients)], &get, job.WatchPath+"&resourceVersion="+resourceVersion, "")
			opened.Done()
			if err != nil {
				failed <- err
				return
			}
			defer resp.Body.Close()
			buffer := make([]byte, 64*1024)
			var line []byte
			for {
				n, err := resp.Body.Read(buffer)
				bytesIn.Add(int64(n))
				for piece := buffer[:n]; len(piece) > 0; {
					end := bytes.IndexByte(piece, '\n')
					if end < 0 {
						line = append(line, piece...)
						break
					}
					line = append(line, piece[:end]...)
					piece = piece[end+1:]
					at := time.Now()
					if parseWriteNumber(line, mark) == current.Load() {
						seen <- at
					}
					line = line[:0]
				}
				if err != nil {
					if !stopped.Load() {
						failed <- fmt.Errorf("a watch ended: %w", err)
					}
					return
				}
			}
		}()
	}
	opened.Wait()
	writer, err := newClient(job)
	if err != nil {
		return Result{}, err
	}
	buffer := make([]byte, 64*1024)
	var all []time.Duration
	startedAt := time.Now()
	warm := max(3, job.Total/10)
	for i := int64(1); i <= job.Total+warm; i++ {
		n := job.From + i
		current.Store(n)
		start := time.Now()
		written := make(chan error, 1)
		go func() {
			_, err := sendRequest(job, writer, n, 0, buffer)
			written <- err
		}()
		deadline := time.After(30 * time.Second)
		for got := 0; got < job.Watchers; {
			select {
			case at := <-seen:
				got++
				if i > warm {
					all = append(all, at.Sub(start))
				}
			case err := <-failed:
				return Result{}, err
			case <-deadline:
				return Result{}, fmt.Errorf("write %d was seen by %d of %d watchers", n, got, job.Watchers)
			}
		}
		if err := <-written; err != nil {
			return Result{}, err
		}
	}
	stopped.Store(true)
	result := latencies(all)
	result.Seconds, result.Bytes, result.Next = time.Since(startedAt).Seconds(), bytesIn.Load(), job.From+job.Total+warm
	result.PerSecond = float64(result.Requests) / result.Seconds
	return result, nil
}

// parseWriteNumber returns the number that follows mark in line, or -1 if line does not contain mark.
func parseWriteNumber(line, mark []byte) int64 {
	at := bytes.Index(line, mark)
	if at < 0 {
		return -1
	}
	n := int64(0)
	for _, c := range line[at+len(mark):] {
		if c < '0' || c > '9' {
			break
		}
		n = n*10 + int64(c-'0')
	}
	return n
}

var version = regexp.MustCompile(`"resourceVersion":\s*"(\d+)"`)

// currentVersion returns the server's current resourceVersion, taken from an empty list.
func currentVersion(job *Job) (string, error) {
	client, err := newClient(job)
	if err != nil {
		return "", err
	}
	get := Request{Method: "GET"}
	path, _, _ := strings.Cut(job.WatchPath, "?")
	resp, err := job.open(client, &get, path+"?fieldSelector=metadata.name%3Dnone", "")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return "", err
	}
	found := version.FindSubmatch(text)
	if found == nil {
		return "", errors.New("the list response has no resourceVersion")
	}
	return string(found[1]), nil
}
