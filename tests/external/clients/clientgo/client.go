package main

import (
	"context"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	applycore "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/tools/pager"
	"k8s.io/client-go/util/retry"
)

var clientChecks = []check{
	{"typed errors", typedErrors},
	{"update conflict and RetryOnConflict", updateConflict},
	{"apply conflict and force", applyAndForce},
	{"delete with preconditions", deletePreconditions},
	{"pager reads pages", pages},
	{"watch delivers events in order", watchInOrder},
	{"SharedInformer with resync", sharedInformer},
	{"dynamic informer", dynamicInformer},
	{"leader election fails over", leaderElection},
	{"discovery and RESTMapper", discoveryAndMapper},
	{"metadata client", metadataClient},
	{"protobuf content type", protobufType},
}

func configMap(name string, data map[string]string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}
}

func typedErrors(e *env) error {
	maps := e.core.CoreV1().ConfigMaps(e.ns)
	if _, err := maps.Get(e.ctx, "none", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		return fmt.Errorf("want NotFound, got %v", err)
	}
	if _, err := maps.Create(e.ctx, configMap("twice", nil), metav1.CreateOptions{}); err != nil {
		return err
	}
	if _, err := maps.Create(e.ctx, configMap("twice", nil), metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("want AlreadyExists, got %v", err)
	}
	bad := release("bad")
	bad.Object["spec"].(map[string]any)["clusterWave"] = int64(-1)
	_, err := e.dyn.Resource(releases).Namespace(e.ns).Create(e.ctx, bad, metav1.CreateOptions{})
	if !apierrors.IsInvalid(err) || !apierrors.HasStatusCause(err, metav1.CauseTypeFieldValueInvalid) {
		return fmt.Errorf("want Invalid with its cause, got %v", err)
	}
	unprivileged := rest.CopyConfig(e.config)
	unprivileged.Impersonate = rest.ImpersonationConfig{UserName: "nobody"}
	_, err = kubernetes.NewForConfigOrDie(unprivileged).CoreV1().Secrets(e.ns).List(e.ctx, metav1.ListOptions{})
	return want(apierrors.IsForbidden(err), "want Forbidden, got %v", err)
}

func updateConflict(e *env) error {
	maps := e.core.CoreV1().ConfigMaps(e.ns)
	old, err := maps.Create(e.ctx, configMap("conflict", map[string]string{"a": "1"}), metav1.CreateOptions{})
	if err != nil {
		return err
	}
	next := old.DeepCopy()
	next.Data["a"] = "2"
	if _, err = maps.Update(e.ctx, next, metav1.UpdateOptions{}); err != nil {
		return err
	}
	old.Data["a"] = "3"
	if _, err = maps.Update(e.ctx, old, metav1.UpdateOptions{}); !apierrors.IsConflict(err) {
		return fmt.Errorf("want Conflict, got %v", err)
	}
	tries := 0
	err = retry.RetryOnConflict(retry.DefaultRetry, func() error {
		tries++
		if tries > 1 {
			if old, err = maps.Get(e.ctx, "conflict", metav1.GetOptions{}); err != nil {
				return err
			}
		}
		old.Data["a"] = "4"
		_, err := maps.Update(e.ctx, old, metav1.UpdateOptions{})
		return err
	})
	if err != nil {
		return err
	}
	now, err := maps.Get(e.ctx, "conflict", metav1.GetOptions{})
	if err != nil {
		return err
	}
	return want(tries == 2 && now.Data["a"] == "4", "tries %d, data %v", tries, now.Data)
}

func applyAndForce(e *env) error {
	maps := e.core.CoreV1().ConfigMaps(e.ns)
	with := func(v string) *applycore.ConfigMapApplyConfiguration {
		return applycore.ConfigMap("applied", e.ns).WithData(map[string]string{"a": v})
	}
	if _, err := maps.Apply(e.ctx, with("1"), metav1.ApplyOptions{FieldManager: "one"}); err != nil {
		return err
	}
	_, err := maps.Apply(e.ctx, with("2"), metav1.ApplyOptions{FieldManager: "two"})
	if !apierrors.IsConflict(err) || !apierrors.HasStatusCause(err, metav1.CauseTypeFieldManagerConflict) {
		return fmt.Errorf("want a conflict of field managers, got %v", err)
	}
	got, err := maps.Apply(e.ctx, with("2"), metav1.ApplyOptions{FieldManager: "two", Force: true})
	if err != nil {
		return err
	}
	return want(got.Data["a"] == "2" && len(got.ManagedFields) == 1 && got.ManagedFields[0].Manager == "two", "got %v %v", got.Data, got.ManagedFields)
}

func deletePreconditions(e *env) error {
	maps := e.core.CoreV1().ConfigMaps(e.ns)
	object, err := maps.Create(e.ctx, configMap("precondition", nil), metav1.CreateOptions{})
	if err != nil {
		return err
	}
	wrong := types.UID("another")
	err = maps.Delete(e.ctx, object.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &wrong}})
	if !apierrors.IsConflict(err) {
		return fmt.Errorf("want Conflict, got %v", err)
	}
	err = maps.Delete(e.ctx, object.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &object.UID, ResourceVersion: &object.ResourceVersion}})
	if err != nil {
		return err
	}
	_, err = maps.Get(e.ctx, object.Name, metav1.GetOptions{})
	return want(apierrors.IsNotFound(err), "want NotFound, got %v", err)
}

func pages(e *env) error {
	maps := e.core.CoreV1().ConfigMaps(e.ns)
	for i := range 7 {
		object := configMap(fmt.Sprintf("page-%d", i), nil)
		object.Labels = map[string]string{"paged": "yes"}
		if _, err := maps.Create(e.ctx, object, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	requests, seen := 0, 0
	p := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		requests++
		o.LabelSelector = "paged=yes"
		return maps.List(ctx, o)
	})
	p.PageSize = 3
	err := p.EachListItem(e.ctx, metav1.ListOptions{}, func(runtime.Object) error { seen++; return nil })
	if err != nil {
		return err
	}
	return want(requests == 3 && seen == 7, "requests %d, seen %d", requests, seen)
}

func watchInOrder(e *env) error {
	all := e.dyn.Resource(releases).Namespace(e.ns)
	list, err := all.List(e.ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	w, err := all.Watch(e.ctx, metav1.ListOptions{ResourceVersion: list.GetResourceVersion(), LabelSelector: "app=watched"})
	if err != nil {
		return err
	}
	defer w.Stop()
	object, err := all.Create(e.ctx, release("watched"), metav1.CreateOptions{})
	if err != nil {
		return err
	}
	object.SetAnnotations(map[string]string{"a": "b"})
	if _, err = all.Update(e.ctx, object, metav1.UpdateOptions{}); err != nil {
		return err
	}
	if err = all.Delete(e.ctx, "watched", metav1.DeleteOptions{}); err != nil {
		return err
	}
	for _, kind := range []watch.EventType{watch.Added, watch.Modified, watch.Deleted} {
		select {
		case event := <-w.ResultChan():
			if event.Type != kind {
				return fmt.Errorf("want %s, got %s", kind, event.Type)
			}
		case <-time.After(60 * time.Second):
			return fmt.Errorf("timed out waiting for a %s event", kind)
		}
	}
	return nil
}

func until(what string, met func() bool) error {
	for end := time.Now().Add(60 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if met() {
			return nil
		}
	}
	return fmt.Errorf("timed out waiting for %s", what)
}

func sharedInformer(e *env) error {
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	factory := informers.NewSharedInformerFactoryWithOptions(e.core, time.Second, informers.WithNamespace(e.ns))
	informer := factory.Core().V1().ConfigMaps().Informer()
	var added, resynced atomic.Int32
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) {
			if o.(*corev1.ConfigMap).Name == "informed" {
				added.Add(1)
			}
		},
		UpdateFunc: func(a, b any) {
			if a.(*corev1.ConfigMap).ResourceVersion == b.(*corev1.ConfigMap).ResourceVersion {
				resynced.Add(1)
			}
		},
	})
	if err != nil {
		return err
	}
	factory.Start(ctx.Done())
	if !cache.WaitForCacheSync(ctx.Done(), informer.HasSynced) {
		return fmt.Errorf("the informer cache did not sync")
	}
	if _, err = e.core.CoreV1().ConfigMaps(e.ns).Create(e.ctx, configMap("informed", nil), metav1.CreateOptions{}); err != nil {
		return err
	}
	return until("an add and a resync", func() bool { return added.Load() == 1 && resynced.Load() > 0 })
}

func dynamicInformer(e *env) error {
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	if _, err := e.dyn.Resource(releases).Namespace(e.ns).Create(e.ctx, release("seen"), metav1.CreateOptions{}); err != nil {
		return err
	}
	factory := dynamicinformer.NewFilteredDynamicSharedInformerFactory(e.dyn, 0, e.ns, nil)
	informer := factory.ForResource(releases).Informer()
	factory.Start(ctx.Done())
	if !cache.WaitForCacheSync(ctx.Done(), informer.HasSynced) {
		return fmt.Errorf("the informer cache did not sync")
	}
	if _, found, _ := informer.GetStore().GetByKey(e.ns + "/seen"); !found {
		return fmt.Errorf("the object is not in the store")
	}
	if err := e.dyn.Resource(releases).Namespace(e.ns).Delete(e.ctx, "seen", metav1.DeleteOptions{}); err != nil {
		return err
	}
	return until("the deletion", func() bool { _, found, _ := informer.GetStore().GetByKey(e.ns + "/seen"); return !found })
}

func leaderElection(e *env) error {
	started := make(chan string, 2)
	candidate := func(name string) context.CancelFunc {
		ctx, cancel := context.WithCancel(e.ctx)
		lock := &resourcelock.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Name: "leader", Namespace: e.ns}, Client: e.core.CoordinationV1(),
			LockConfig: resourcelock.ResourceLockConfig{Identity: name},
		}
		go leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: 3 * time.Second, RenewDeadline: 2 * time.Second, RetryPeriod: 200 * time.Millisecond,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(context.Context) { started <- name }, OnStoppedLeading: func() {},
			},
		})
		return cancel
	}
	next := func(name string) error {
		select {
		case got := <-started:
			return want(got == name, "want %s to lead, got %s", name, got)
		case <-time.After(60 * time.Second):
			return fmt.Errorf("%s did not become the leader", name)
		}
	}
	endFirst := candidate("one")
	if err := next("one"); err != nil {
		endFirst()
		return err
	}
	defer candidate("two")()
	endFirst()
	if err := next("two"); err != nil {
		return err
	}
	lease, err := e.core.CoordinationV1().Leases(e.ns).Get(e.ctx, "leader", metav1.GetOptions{})
	if err != nil {
		return err
	}
	return want(*lease.Spec.HolderIdentity == "two" && *lease.Spec.LeaseTransitions == 1, "lease %v", lease.Spec)
}

func discoveryAndMapper(e *env) error {
	client := discovery.NewDiscoveryClientForConfigOrDie(e.config)
	groups, err := restmapper.GetAPIGroupResources(client)
	if err != nil {
		return err
	}
	mapping, err := restmapper.NewDiscoveryRESTMapper(groups).ResourceFor(releases.GroupVersion().WithResource("release"))
	if err != nil {
		return err
	}
	return want(mapping == releases, "got %v", mapping)
}

func metadataClient(e *env) error {
	client := metadata.NewForConfigOrDie(e.config)
	list, err := client.Resource(corev1.SchemeGroupVersion.WithResource("configmaps")).Namespace(e.ns).List(e.ctx, metav1.ListOptions{LabelSelector: "paged=yes"})
	if err != nil {
		return err
	}
	return want(len(list.Items) == 7 && list.Items[0].Name == "page-0", "got %d items", len(list.Items))
}

// protobufType uses only protobuf for objects, lists, watches and errors.
func protobufType(e *env) error {
	config := rest.CopyConfig(e.config)
	config.ContentType = "application/vnd.kubernetes.protobuf"
	config.AcceptContentTypes = config.ContentType
	client := kubernetes.NewForConfigOrDie(config)
	maps := client.CoreV1().ConfigMaps(e.ns)
	created, err := maps.Create(e.ctx, configMap("proto", map[string]string{"a": "b"}), metav1.CreateOptions{})
	if err != nil {
		return err
	}
	list, err := maps.List(e.ctx, metav1.ListOptions{FieldSelector: "metadata.name=proto"})
	if err != nil {
		return err
	}
	if len(list.Items) != 1 || !reflect.DeepEqual(list.Items[0], *created) || list.ResourceVersion == "" {
		return fmt.Errorf("created %v, got %v", created, list)
	}
	events, err := maps.Watch(e.ctx, metav1.ListOptions{ResourceVersion: created.ResourceVersion})
	if err != nil {
		return err
	}
	defer events.Stop()
	created.Data["a"] = "c"
	if _, err := maps.Update(e.ctx, created, metav1.UpdateOptions{}); err != nil {
		return err
	}
	event := <-events.ResultChan()
	if got, ok := event.Object.(*corev1.ConfigMap); !ok || event.Type != watch.Modified || got.Data["a"] != "c" {
		return fmt.Errorf("got the event %v", event)
	}
	renewed := metav1.NewMicroTime(time.Unix(1_800_000_000, 123_456_000))
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "proto"},
		Spec:       coordinationv1.LeaseSpec{RenewTime: &renewed},
	}
	stored, err := client.CoordinationV1().Leases(e.ns).Create(e.ctx, lease, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	if !stored.Spec.RenewTime.Equal(&renewed) {
		return fmt.Errorf("renewed at %v, got %v", renewed, stored.Spec.RenewTime)
	}
	_, err = maps.Get(e.ctx, "no-such", metav1.GetOptions{})
	return want(apierrors.IsNotFound(err), "got %v", err)
}
