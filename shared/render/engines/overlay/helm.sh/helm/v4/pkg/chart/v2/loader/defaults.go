// This file is added to Helm's loader. The build makes LoadFiles call it.

package loader

import (
	"bytes"

	"convoy.kumodo.io/engines/parsed"
	"helm.sh/helm/v4/internal/copystructure"
)

// loadDefaults is LoadValues with a cache. It returns a copy, because Helm and templates modify values.
func loadDefaults(chart string, data []byte) (map[string]any, error) {
	values, err := parsed.Get(chart+"/values.yaml", string(data), func() (map[string]any, error) {
		return LoadValues(bytes.NewReader(data))
	})
	if err != nil {
		return nil, err
	}
	copied, err := copystructure.Copy(values)
	if err != nil {
		return nil, err
	}
	return copied.(map[string]any), nil
}
