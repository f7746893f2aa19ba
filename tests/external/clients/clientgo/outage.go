package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/features"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

var outageChecks = []check{
	{"reflector lists, then watches (WatchListClient off)", checkReflector(false)},
	{"reflector gets its list from the watch (WatchListClient on)", checkReflector(true)},
	{"leader election: a disconnected leader is replaced after its lease expires", leaderDies},
}

// changes is the number of updates while a reflector is disconnected. It is more than twice the server's history.
const changes = 300

// gates overrides the WatchListClient feature gate of client-go.
type gates struct {
	features.Gates
	watchList bool
}

func (g gates) Enabled(key features.Feature) bool {
	if key == features.WatchListClient {
		return g.watchList
	}
	return g.Gates.Enabled(key)
}

// faultyTransport counts a client's requests and can simulate a network outage.
type faultyTransport struct {
	next                      http.RoundTripper
	disconnected              atomic.Bool
	lists, watchLists, tooOld atomic.Int32
	closeWatches              chan struct{}
}

func (w *faultyTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if w.disconnected.Load() {
		return nil, syscall.ECONNREFUSED
	}
	query := request.URL.Query()
	watches := query.Get("watch") != ""
	if strings.HasSuffix(request.URL.Path, "/configmaps") && request.Method == http.MethodGet {
		if !watches {
			w.lists.Add(1)
		} else if query.Get("sendInitialEvents") == "true" {
			w.watchLists.Add(1)
		}
	}
	response, err := w.next.RoundTrip(request)
	if err == nil && response.StatusCode == http.StatusGone {
		w.tooOld.Add(1)
	}
	if err == nil && watches {
		body := &interruptibleBody{ReadCloser: response.Body}
		response.Body = body
		go func() {
			<-w.closeWatches
			body.disconnected.Store(true)
			_ = body.Close()
		}()
	}
	return response, err
}

// interruptibleBody is a response body that returns EOF once it is disconnected.
type interruptibleBody struct {
	io.ReadCloser
	disconnected atomic.Bool
}

func (c *interruptibleBody) Read(into []byte) (int, error) {
	n, err := c.ReadCloser.Read(into)
	if err != nil && c.disconnected.Load() {
		return n, io.EOF
	}
	return n, err
}

func newFaultyClient(e *env) (*kubernetes.Clientset, *faultyTransport) {
	w := &faultyTransport{closeWatches: make(chan struct{})}
	config := rest.CopyConfig(e.config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { w.next = next; return w })
	return kubernetes.NewForConfigOrDie(config), w
}

// checkReflector disconnects a reflector during many updates and verifies that it catches up. If SHORT_HISTORY is set,
// the server must respond with 410 and the reflector must relist.
func checkReflector(watchList bool) func(*env) error {
	return func(e *env) error {
		before := features.FeatureGates()
		features.ReplaceFeatureGates(gates{before, watchList})
		defer features.ReplaceFeatureGates(before)
		core, w := newFaultyClient(e)
		ctx, cancel := context.WithCancel(e.ctx)
		defer cancel()
		factory := informers.NewSharedInformerFactoryWithOptions(core, 0, informers.WithNamespace(e.ns))
		informer := factory.Core().V1().ConfigMaps().Informer()
		factory.Start(ctx.Done())
		if !cache.WaitForCacheSync(ctx.Done(), informer.HasSynced) {
			return fmt.Errorf("the informer cache did not sync")
		}
		lists, watchLists := w.lists.Load(), w.watchLists.Load()
		if watchList && (lists != 0 || watchLists != 1) || !watchList && (lists == 0 || watchLists != 0) {
			return fmt.Errorf("%d lists, %d watches with initial events", lists, watchLists)
		}
		name := fmt.Sprintf("trouble-%t", watchList)
		maps := e.core.CoreV1().ConfigMaps(e.ns)
		object, err := maps.Create(e.ctx, configMap(name, nil), metav1.CreateOptions{})
		if err != nil {
			return err
		}
		stored := func(i string) func() bool {
			return func() bool {
				found, exists, _ := informer.GetStore().GetByKey(e.ns + "/" + name)
				return exists && found.(*corev1.ConfigMap).Data["i"] == i
			}
		}
		// A watch that ends without an event is not resumed.
		if err = until("the object", stored("")); err != nil {
			return err
		}
		w.disconnected.Store(true)
		close(w.closeWatches)
		for i := range changes {
			object.Data = map[string]string{"i": fmt.Sprint(i)}
			if object, err = maps.Update(e.ctx, object, metav1.UpdateOptions{}); err != nil {
				return err
			}
		}
		w.closeWatches = make(chan struct{})
		w.disconnected.Store(false)
		err = until("the last change", stored(fmt.Sprint(changes-1)))
		if err != nil || os.Getenv("SHORT_HISTORY") == "" {
			return err
		}
		again := w.lists.Load() > lists
		if watchList {
			again = w.watchLists.Load() > watchLists
		}
		return want(w.tooOld.Load() > 0 && again, "%d times 410, %d lists, %d watches with initial events", w.tooOld.Load(), w.lists.Load(), w.watchLists.Load())
	}
}

func leaderDies(e *env) error {
	first, w := newFaultyClient(e)
	started := make(chan string, 2)
	stopped := make(chan string, 2)
	candidate := func(name string, core kubernetes.Interface) {
		lock := &resourcelock.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Name: "mortal", Namespace: e.ns}, Client: core.CoordinationV1(),
			LockConfig: resourcelock.ResourceLockConfig{Identity: name},
		}
		leaderelection.RunOrDie(e.ctx, leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: 3 * time.Second, RenewDeadline: 2 * time.Second, RetryPeriod: 200 * time.Millisecond,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(context.Context) { started <- name }, OnStoppedLeading: func() { stopped <- name },
			},
		})
	}
	next := func(from chan string, name string) error {
		select {
		case got := <-from:
			return want(got == name, "want %s, got %s", name, got)
		case <-time.After(60 * time.Second):
			return fmt.Errorf("timed out waiting for %s", name)
		}
	}
	go candidate("one", first)
	if err := next(started, "one"); err != nil {
		return err
	}
	go candidate("two", e.core)
	w.disconnected.Store(true)
	// The leader steps down before its lease expires, so there are never two leaders.
	if err := next(stopped, "one"); err != nil {
		return err
	}
	return next(started, "two")
}
