package main

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applycore "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var runtimeChecks = []check{
	{"controller-runtime: update conflict, apply, delete", runtimeWrites},
	{"controller-runtime: cached list and DeleteAllOf", runtimeCache},
}

func runtimeWrites(e *env) error {
	c, err := client.New(e.config, client.Options{Scheme: scheme.Scheme})
	if err != nil {
		return err
	}
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "cr", Namespace: e.ns}, Data: map[string]string{"a": "1"}}
	if err = c.Create(e.ctx, object); err != nil {
		return err
	}
	stale := object.DeepCopy()
	object.Data["a"] = "2"
	if err = c.Update(e.ctx, object); err != nil {
		return err
	}
	if err = c.Update(e.ctx, stale); !apierrors.IsConflict(err) {
		return fmt.Errorf("want Conflict, got %v", err)
	}
	config := applycore.ConfigMap("cr", e.ns).WithData(map[string]string{"b": "1"})
	if err = c.Apply(e.ctx, config, client.FieldOwner("owner")); err != nil {
		return err
	}
	if err = c.Get(e.ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return err
	}
	if object.Data["a"] != "2" || object.Data["b"] != "1" {
		return fmt.Errorf("got %v", object.Data)
	}
	if err = c.Delete(e.ctx, object); err != nil {
		return err
	}
	err = c.Get(e.ctx, client.ObjectKeyFromObject(object), object)
	return want(apierrors.IsNotFound(err), "want NotFound, got %v", err)
}

func runtimeCache(e *env) error {
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	reader, err := cache.New(e.config, cache.Options{Scheme: scheme.Scheme, DefaultNamespaces: map[string]cache.Config{e.ns: {}}})
	if err != nil {
		return err
	}
	go func() { _ = reader.Start(ctx) }()
	c, err := client.New(e.config, client.Options{Scheme: scheme.Scheme, Cache: &client.CacheOptions{Reader: reader}})
	if err != nil {
		return err
	}
	for _, name := range []string{"all-1", "all-2"} {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: e.ns, Labels: map[string]string{"all": "yes"}}}
		if err = c.Create(e.ctx, object); err != nil {
			return err
		}
	}
	count := func(n int) func() bool {
		return func() bool {
			list := &corev1.ConfigMapList{}
			return c.List(e.ctx, list, client.InNamespace(e.ns), client.MatchingLabels{"all": "yes"}) == nil && len(list.Items) == n
		}
	}
	if err = until("two objects in the cache", count(2)); err != nil {
		return err
	}
	if err = c.DeleteAllOf(e.ctx, &corev1.ConfigMap{}, client.InNamespace(e.ns), client.MatchingLabels{"all": "yes"}); err != nil {
		return err
	}
	return until("no object in the cache", count(0))
}
