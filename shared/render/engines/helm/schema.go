package helm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"

	"convoy.kumodo.io/engines/wire"
	"github.com/santhosh-tekuri/jsonschema/v6"
	chart "helm.sh/helm/v4/pkg/chart/v2"
)

const schemaURL = "file:///values.schema.json"

// schemaCache holds compiled schemas, because compiling a large one takes longer than the rest of a render.
var schemaCache = map[[sha256.Size]byte]*jsonschema.Schema{}

const maxCachedSchemas = 64

// checkValues checks the values of a chart and its subcharts against their schemas, as Helm does.
func checkValues(ch *chart.Chart, values map[string]any) error {
	var problems strings.Builder
	findProblems(ch, values, &problems)
	if problems.Len() == 0 {
		return nil
	}
	return fmt.Errorf("the values do not match values.schema.json in these charts:\n%s", strings.TrimRight(problems.String(), "\n"))
}

func findProblems(ch *chart.Chart, values map[string]any, problems *strings.Builder) {
	if ch.Schema != nil {
		schema, err := compile(ch.Schema)
		if err == nil {
			err = schema.Validate(values)
		}
		if err != nil {
			text := strings.TrimPrefix(err.Error(), "jsonschema validation failed with '"+schemaURL+"#'\n")
			fmt.Fprintf(problems, "%s:\n%s\n", ch.Name(), text)
		}
	}
	for _, sub := range ch.Dependencies() {
		switch subValues := values[sub.Name()].(type) {
		case nil:
		case map[string]any:
			findProblems(sub, subValues, problems)
		default:
			fmt.Fprintf(problems, "%s:\nthe subchart's values must be a map\n", sub.Name())
		}
	}
}

func compile(text []byte) (*jsonschema.Schema, error) {
	key := sha256.Sum256(text)
	if known := schemaCache[key]; known != nil {
		return known, nil
	}
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(offlineLoader{})
	if err := compiler.AddResource(schemaURL, document); err != nil {
		return nil, err
	}
	schema, err := compiler.Compile(schemaURL)
	if err != nil {
		return nil, err
	}
	if len(schemaCache) >= maxCachedSchemas {
		clear(schemaCache)
	}
	schemaCache[key] = schema
	return schema, nil
}

// offlineLoader resolves every remote schema to one that accepts all values, because a render has no network access.
type offlineLoader struct{}

func (offlineLoader) Load(url string) (any, error) {
	wire.Warn("the values were not validated against %s: remote schemas are not fetched", url)
	return true, nil
}
