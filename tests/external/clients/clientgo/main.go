// Command clientgo uses an API server as Go programs do: with client-go and with controller-runtime's client. It prints
// one JSON line for each check; the Deno test asserts them.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

var releases = schema.GroupVersionResource{Group: "convoy.kumodo.io", Version: "v1alpha1", Resource: "releases"}

type env struct {
	ctx    context.Context
	config *rest.Config
	core   kubernetes.Interface
	dyn    dynamic.Interface
	ns     string
}

type check struct {
	name string
	run  func(*env) error
}

func release(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "convoy.kumodo.io/v1alpha1",
		"kind":       "Release",
		"metadata":   map[string]any{"name": name, "labels": map[string]any{"app": name}},
		"spec": map[string]any{
			"cluster": map[string]any{"name": "north"},
			"source":  map[string]any{"git": map[string]any{"repository": "shop", "path": "web"}},
		},
	}}
}

func want(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func main() {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	config.QPS, config.Burst = 500, 500
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	e := &env{ctx: ctx, config: config, core: kubernetes.NewForConfigOrDie(config), dyn: dynamic.NewForConfigOrDie(config), ns: "clientgo"}
	_, err = e.core.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: e.ns}}, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	out := json.NewEncoder(os.Stdout)
	for _, c := range slices.Concat(clientChecks, runtimeChecks, eventChecks, outageChecks) {
		line := map[string]any{"check": c.name, "ok": true}
		if err := c.run(e); err != nil {
			line["ok"], line["error"] = false, err.Error()
		}
		_ = out.Encode(line)
	}
}
