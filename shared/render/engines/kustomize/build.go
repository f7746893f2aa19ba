// Package kustomize implements `kustomize build` for files in memory.
package kustomize

import (
	"encoding/json"
	"path"

	"convoy.kumodo.io/engines/wire"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/openapi"
)

type job struct {
	// The directory that contains the kustomization.
	Path string `json:"path"`
}

// Build builds a kustomization.
func Build(body json.RawMessage, files []wire.File) (any, []wire.File, error) {
	var j job
	if err := json.Unmarshal(body, &j); err != nil {
		return nil, nil, err
	}
	// Kustomize keeps its OpenAPI schema between builds. A kustomization that has its own must neither leave it to later
	// jobs nor see the definitions that earlier ones have loaded.
	defer dropCustomSchema()
	objects, err := run(j, files)
	if dropCustomSchema() {
		objects, err = run(j, files)
	}
	if err != nil {
		return nil, nil, err
	}
	// Return JSON instead of the YAML that `kustomize build` prints, because the host only needs the values.
	values := make([]map[string]any, objects.Size())
	for i, object := range objects.Resources() {
		if err := object.YNode().Decode(&values[i]); err != nil {
			return nil, nil, err
		}
	}
	text, err := json.Marshal(values)
	return struct{}{}, []wire.File{{Path: "objects.json", Data: text}}, err
}

func run(j job, files []wire.File) (resmap.ResMap, error) {
	options := krusty.MakeDefaultOptions()
	// Only the artifact is readable, so it is safe to allow files outside the kustomization's directory.
	options.LoadRestrictions = types.LoadRestrictionsNone
	return krusty.MakeKustomizer(options).Run(newArtifact(files), path.Join("/", j.Path))
}

// dropCustomSchema resets Kustomize's OpenAPI state if it has a custom schema, and reports whether it had one.
func dropCustomSchema() bool {
	isCustom := openapi.GetSchemaVersion() != openapi.DefaultOpenAPI
	if isCustom {
		openapi.ResetOpenAPI()
	}
	return isCustom
}
