// Command smdbench measures the CPU time of one Server-Side Apply in apimachinery's field manager, configured as
// kube-apiserver configures it for a CRD. It runs on one thread, without a server or storage. It reads an Input as JSON
// from stdin and writes an Output as JSON to stdout.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/openapi/builder"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// Input describes the applies to measure.
type Input struct {
	CRD     apiextensionsv1.CustomResourceDefinition `json:"crd"`
	Version string                                   `json:"version"`
	Live    map[string]any                           `json:"live"`
	// Configs are applied in rotation, each to a fresh copy of Live.
	Configs     []map[string]any `json:"configs"`
	Manager     string           `json:"manager"`
	Subresource string           `json:"subresource"`
	Warm        int              `json:"warm"`
	Rounds      int              `json:"rounds"`
}

// Output holds the mean CPU time per apply, and the last result for comparison with Convoy's.
type Output struct {
	Microseconds float64        `json:"microseconds"`
	Object       map[string]any `json:"object"`
}

// singleVersion converts a kind with only one version by copying it, like kube-apiserver's safe converter.
type singleVersion struct{}

func (singleVersion) Convert(in, out, context any) error { return fmt.Errorf("not used") }

func (singleVersion) ConvertToVersion(in kruntime.Object, _ kruntime.GroupVersioner) (kruntime.Object, error) {
	return in.DeepCopyObject(), nil
}

func (singleVersion) ConvertFieldLabel(_ schema.GroupVersionKind, label, value string) (string, string, error) {
	return label, value, nil
}

// Default does nothing, because Convoy's benchmark also excludes defaulting.
func (singleVersion) Default(kruntime.Object) {}

func (singleVersion) New(kind schema.GroupVersionKind) (kruntime.Object, error) {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(kind)
	return object, nil
}

func newFieldManager(in *Input) (*managedfields.FieldManager, error) {
	api, err := builder.BuildOpenAPIV3(&in.CRD, in.Version, builder.Options{})
	if err != nil {
		return nil, err
	}
	models := map[string]*spec.Schema{}
	for name, model := range api.Components.Schemas {
		models[name] = model
	}
	types, err := managedfields.NewTypeConverter(models, false)
	if err != nil {
		return nil, err
	}
	kind := schema.GroupVersionKind{Group: in.CRD.Spec.Group, Version: in.Version, Kind: in.CRD.Spec.Names.Kind}
	reset := fieldpath.NewSet(fieldpath.MakePathOrDie("status"))
	if in.Subresource == "status" {
		reset = fieldpath.NewSet(fieldpath.MakePathOrDie("metadata"), fieldpath.MakePathOrDie("spec"))
	}
	resets := map[fieldpath.APIVersion]*fieldpath.Set{fieldpath.APIVersion(kind.GroupVersion().String()): reset}
	return managedfields.NewDefaultCRDFieldManager(types, singleVersion{}, singleVersion{}, singleVersion{}, kind, kind.GroupVersion(),
		in.Subresource, fieldpath.NewExcludeFilterSetMap(resets))
}

// cpuTime returns the user and system CPU time that the process has consumed.
func cpuTime() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		panic(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func run() error {
	runtime.GOMAXPROCS(1)
	var in Input
	if err := json.NewDecoder(os.Stdin).Decode(&in); err != nil {
		return err
	}
	// encoding/json decodes all numbers as floats. The unstructured decoder preserves integers, as the server does.
	object := func(from map[string]any) (*unstructured.Unstructured, error) {
		text, err := json.Marshal(from)
		if err != nil {
			return nil, err
		}
		out := &unstructured.Unstructured{}
		return out, out.UnmarshalJSON(text)
	}
	fields, err := newFieldManager(&in)
	if err != nil {
		return err
	}
	lives := make([]*unstructured.Unstructured, in.Warm+in.Rounds)
	for i := range lives {
		if lives[i], err = object(in.Live); err != nil {
			return err
		}
	}
	configs := make([]*unstructured.Unstructured, len(in.Configs))
	for i, config := range in.Configs {
		if configs[i], err = object(config); err != nil {
			return err
		}
	}
	var last kruntime.Object
	var started time.Duration
	for i, live := range lives {
		if i == in.Warm {
			started = cpuTime()
		}
		if last, err = fields.Apply(live, configs[i%len(configs)], in.Manager, true); err != nil {
			return err
		}
	}
	elapsed := cpuTime() - started
	return json.NewEncoder(os.Stdout).Encode(Output{
		Microseconds: float64(elapsed.Nanoseconds()) / 1000 / float64(in.Rounds),
		Object:       last.(*unstructured.Unstructured).Object,
	})
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
