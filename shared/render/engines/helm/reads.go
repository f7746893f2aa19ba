package helm

import (
	"reflect"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
)

// reads records what templates have read of the inputs that change without a change of the chart or its values.
//
// Templates get Helm's own types, so that their output cannot differ. The fields of .Release are recognized by name
// and .Capabilities by type, which also covers copies. In case of doubt, a value counts as read.
type reads struct {
	Revision bool `json:"revision"`
	// Also set for IsInstall.
	IsUpgrade bool `json:"isUpgrade"`
	// The arguments of .Capabilities.APIVersions.Has.
	APIVersions map[string]bool `json:"apiVersions"`
	// Whether the list was used in any other way.
	AllAPIVersions bool `json:"allApiVersions"`
}

var releaseFields = []string{"Revision", "IsUpgrade", "IsInstall"}

// A value can contain itself, so a search has limits. A value that exceeds them may contain anything.
const (
	maxSearchDepth  = 64
	maxSearchValues = 100_000
)

// These functions pass their arguments on, or select from them by name. Any other function may read all of its arguments.
var forwarders = toSet("include tpl default required ternary coalesce empty not kindIs kindOf typeIs typeOf typeIsLike " +
	"deepCopy mustDeepCopy list tuple append prepend concat first last rest " +
	"index get dig pluck hasKey set unset pick omit")

// These functions read the entries of a map. What they pass on from further below keeps its name.
var shallowReaders = toSet("len keys values merge mustMerge mergeOverwrite mustMergeOverwrite")

func toSet(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

func (r *reads) Select(names []string) {
	for i, name := range names {
		r.addField(name)
		if name == "APIVersions" && (i+1 == len(names) || names[i+1] != "Has") {
			r.AllAPIVersions = true
		}
	}
}

func (r *reads) Call(name string, arguments []reflect.Value) {
	for i, argument := range arguments {
		value := unwrap(argument)
		text, isText := value.(string)
		switch {
		case isText && name == "Has":
			r.APIVersions[text] = true
		case isText:
			r.addField(text)
		case shallowReaders[name]:
			r.addEntries(value)
		// `dict` prints its keys and passes its values on.
		case forwarders[name], name == "dict" && i%2 == 1:
		default:
			r.addContents(value)
		}
	}
}

// Method covers those of Helm's Values, such as $.YAML.
func (r *reads) Method(receiver reflect.Value) {
	if receiver.Kind() == reflect.Map {
		r.addContents(unwrap(receiver))
	}
}

func (r *reads) Range(value reflect.Value) { r.addEntries(unwrap(value)) }
func (r *reads) Print(value reflect.Value) { r.addContents(unwrap(value)) }

func (r *reads) addAll() { r.Revision, r.IsUpgrade, r.AllAPIVersions = true, true, true }

func (r *reads) addField(name string) {
	switch name {
	case "Revision":
		r.Revision = true
	case "IsUpgrade", "IsInstall":
		r.IsUpgrade = true
	}
}

func (r *reads) addEntries(value any) {
	entries, _ := value.(map[string]any)
	if values, ok := value.(common.Values); ok {
		entries = values
	}
	for _, name := range releaseFields {
		// All count, because a merge may have dropped a field for being false.
		if _, ok := entries[name]; ok {
			r.Revision, r.IsUpgrade = true, true
		}
	}
}

func (r *reads) addContents(value any) {
	remaining := maxSearchValues
	r.search(value, 0, &remaining)
}

func (r *reads) search(value any, depth int, remaining *int) {
	if *remaining--; *remaining < 0 || depth > maxSearchDepth {
		r.addAll()
	}
	if r.Revision && r.IsUpgrade && r.AllAPIVersions {
		return
	}
	switch value := value.(type) {
	case *common.Capabilities, common.Capabilities:
		r.AllAPIVersions = true
	case common.Values:
		r.search(map[string]any(value), depth, remaining)
	case map[string]any:
		r.addEntries(value)
		for _, item := range value {
			r.search(item, depth+1, remaining)
		}
	case []any:
		for _, item := range value {
			r.search(item, depth+1, remaining)
		}
	// The result of `chunk`. No function puts an argument into another type of container.
	case [][]any:
		for _, item := range value {
			r.search(item, depth+1, remaining)
		}
	}
}

// unwrap returns the content of a value. Built-in functions such as `index` receive theirs wrapped twice.
func unwrap(value reflect.Value) any {
	if !value.IsValid() {
		return nil
	}
	content := value.Interface()
	if inner, ok := content.(reflect.Value); ok {
		return unwrap(inner)
	}
	return content
}
