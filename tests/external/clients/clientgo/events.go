package main

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typedcore "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/tools/record"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

var eventChecks = []check{
	{"recorder of core/v1", coreRecorder},
	{"recorder of events.k8s.io/v1, with a series", eventsRecorder("application/json")},
	{"recorder of events.k8s.io/v1 in protobuf", eventsRecorder("application/vnd.kubernetes.protobuf")},
	{"controller-runtime: a manager sets a Release condition and records an event", reconciles},
}

// createEventSubject creates a ConfigMap and returns a matcher for the core/v1 Event about it.
func createEventSubject(e *env, name string) (*corev1.ConfigMap, func(func(corev1.Event) bool) func() bool, error) {
	object, err := e.core.CoreV1().ConfigMaps(e.ns).Create(e.ctx, configMap(name, nil), metav1.CreateOptions{})
	return object, func(met func(corev1.Event) bool) func() bool {
		return func() bool {
			list, err := e.core.CoreV1().Events(e.ns).List(e.ctx, metav1.ListOptions{FieldSelector: "involvedObject.name=" + name})
			return err == nil && len(list.Items) == 1 && met(list.Items[0])
		}
	}, err
}

func coreRecorder(e *env) error {
	object, found, err := createEventSubject(e, "recorded-core")
	if err != nil {
		return err
	}
	broadcaster := record.NewBroadcaster()
	defer broadcaster.Shutdown()
	broadcaster.StartRecordingToSink(&typedcore.EventSinkImpl{Interface: e.core.CoreV1().Events("")})
	recorder := broadcaster.NewRecorder(scheme.Scheme, corev1.EventSource{Component: "test"})
	for range 3 {
		recorder.Event(object, corev1.EventTypeNormal, "Tested", "once more")
	}
	return until("one event with count 3", found(func(event corev1.Event) bool { return event.Count == 3 && event.Message == "once more" }))
}

func eventsRecorder(contentType string) func(*env) error {
	return func(e *env) error {
		config := rest.CopyConfig(e.config)
		config.ContentType, config.AcceptContentTypes = contentType, contentType+",application/json"
		core := kubernetes.NewForConfigOrDie(config)
		name := fmt.Sprintf("recorded-%d", len(contentType))
		object, found, err := createEventSubject(e, name)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(e.ctx)
		defer cancel()
		broadcaster := events.NewBroadcaster(&events.EventSinkImpl{Interface: core.EventsV1()})
		defer broadcaster.Shutdown()
		if err = broadcaster.StartRecordingToSinkWithContext(ctx); err != nil {
			return err
		}
		recorder := broadcaster.NewRecorder(scheme.Scheme, "x.io/test")
		emit := func() { recorder.Eventf(object, nil, corev1.EventTypeWarning, "Tested", "Test", "a note of %d", 1) }
		emit()
		err = until("the event", found(func(event corev1.Event) bool {
			return event.Message == "a note of 1" && event.Action == "Test" && event.ReportingController == "x.io/test"
		}))
		if err != nil {
			return err
		}
		emit()
		if err = until("the event series", found(func(event corev1.Event) bool { return event.Series != nil && event.Series.Count == 2 })); err != nil {
			return err
		}
		list, err := core.EventsV1().Events(e.ns).List(e.ctx, metav1.ListOptions{FieldSelector: "regarding.name=" + name})
		if err != nil {
			return err
		}
		return want(len(list.Items) == 1 && list.Items[0].Note == "a note of 1" && list.Items[0].Regarding.UID == object.UID, "got %v", list.Items)
	}
}

type releaseReconciler struct {
	client.Client
	recorder events.EventRecorder
}

func (r *releaseReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object := newRelease()
	if err := r.Get(ctx, request.NamespacedName, object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions"); len(conditions) > 0 {
		return ctrl.Result{}, nil
	}
	before := object.DeepCopy()
	condition := map[string]any{
		"type": "Applied", "status": "True", "reason": "Applied", "message": "",
		"lastTransitionTime": time.Now().UTC().Format(time.RFC3339),
	}
	if err := unstructured.SetNestedSlice(object.Object, []any{condition}, "status", "conditions"); err != nil {
		return ctrl.Result{}, err
	}
	if err := r.Status().Patch(ctx, object, client.MergeFrom(before)); err != nil {
		return ctrl.Result{}, err
	}
	r.recorder.Eventf(object, nil, corev1.EventTypeNormal, "Applied", "Apply", "it is applied")
	return ctrl.Result{}, nil
}

func newRelease() *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetAPIVersion("convoy.kumodo.io/v1alpha1")
	object.SetKind("Release")
	return object
}

func reconciles(e *env) error {
	ctx, cancel := context.WithCancel(e.ctx)
	m, err := ctrl.NewManager(e.config, manager.Options{
		Scheme: scheme.Scheme, Metrics: server.Options{BindAddress: "0"},
		Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{e.ns: {}}},
	})
	if err != nil {
		cancel()
		return err
	}
	r := &releaseReconciler{m.GetClient(), m.GetEventRecorder("test")}
	if err = ctrl.NewControllerManagedBy(m).For(newRelease()).Complete(r); err != nil {
		cancel()
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- m.Start(ctx) }()
	defer func() { cancel(); <-ended }()
	all := e.dyn.Resource(releases).Namespace(e.ns)
	if _, err = all.Create(e.ctx, release("reconciled"), metav1.CreateOptions{}); err != nil {
		return err
	}
	err = until("the condition", func() bool {
		object, err := all.Get(e.ctx, "reconciled", metav1.GetOptions{})
		if err != nil {
			return false
		}
		conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
		return len(conditions) == 1
	})
	if err != nil {
		return err
	}
	return until("the event", func() bool {
		list, err := e.core.EventsV1().Events(e.ns).List(e.ctx, metav1.ListOptions{FieldSelector: "regarding.name=reconciled"})
		return err == nil && len(list.Items) == 1 && list.Items[0].Note == "it is applied"
	})
}
