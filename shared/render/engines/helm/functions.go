package helm

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strings"
	"time"

	"convoy.kumodo.io/engines/wire"
	"github.com/Masterminds/sprig/v3"
)

// certificate mirrors sprig's unexported type of the same name. Templates read Cert and Key.
type certificate struct{ Cert, Key string }

// placeholder is an input of digests in the Release status, so it must not change.
const placeholder = "something else"

func repeatText(with string) func(int) string {
	return func(count int) string { return strings.Repeat(with, max(count, 0)) }
}

func placeholderCertificate(...any) certificate { return certificate{placeholder, placeholder} }
func placeholderText(...any) string             { return placeholder }

// generators are the functions that return a different value on each call. Each maps to a fast replacement that returns a
// fixed placeholder, of the same length where the length is an argument.
var generators = map[string]any{
	"ago":                      placeholderText,
	"now":                      func() time.Time { return time.Date(2001, 2, 3, 4, 5, 6, 7, time.UTC) },
	"bcrypt":                   placeholderText,
	"htpasswd":                 placeholderText,
	"encryptAES":               placeholderText,
	"genPrivateKey":            placeholderText,
	"genCA":                    placeholderCertificate,
	"genCAWithKey":             placeholderCertificate,
	"genSelfSignedCert":        placeholderCertificate,
	"genSelfSignedCertWithKey": placeholderCertificate,
	"genSignedCert":            placeholderCertificate,
	"genSignedCertWithKey":     placeholderCertificate,
	"randAlpha":                repeatText("a"),
	"randAlphaNum":             repeatText("0"),
	"randAscii":                repeatText("."),
	"randBytes":                func(count int) string { return base64.StdEncoding.EncodeToString(make([]byte, max(count, 0))) },
	"randNumeric":              repeatText("0"),
	"randInt":                  func(minimum, _ int) int { return minimum },
	"shuffle":                  func(text string) string { return strings.Repeat("0", len(text)) },
	"uuidv4":                   func() string { return "00000000-0000-4000-8000-000000000000" },
}

// generatedValue is the result of one call of a generator.
type generatedValue struct {
	// Digest of the function's name and arguments.
	Call  string          `json:"call"`
	Value json.RawMessage `json:"value"`
}

// recorder records the values that the templates generate and the texts that they hash.
type recorder struct {
	// Values of an earlier run. Each is returned once, for an identical call.
	replay    []generatedValue
	generated []generatedValue
	// Calls for a 4096-bit RSA key. The host generates these, because WebAssembly can take minutes.
	missingKeys []string
	// Input of each checksum, by checksum.
	checksums map[string]string
}

// functions returns recording replacements for Helm's template functions.
func (r *recorder) functions() map[string]any {
	out := orderedFunctions()
	all := sprig.TxtFuncMap()
	for name := range generators {
		original := reflect.ValueOf(all[name])
		out[name] = reflect.MakeFunc(original.Type(), func(arguments []reflect.Value) []reflect.Value {
			return r.generate(name, original, arguments)
		}).Interface()
	}
	for _, name := range []string{"sha1sum", "sha256sum", "sha512sum", "adler32sum"} {
		original := all[name].(func(string) string)
		out[name] = func(input string) string {
			sum := original(input)
			// A checksum computed before the first generated value cannot depend on one.
			if len(r.generated) > 0 {
				r.checksums[sum] = input
			}
			return sum
		}
	}
	return out
}

// generate calls a generator or replays its result. Generators return a value and optionally an error.
func (r *recorder) generate(name string, function reflect.Value, arguments []reflect.Value) []reflect.Value {
	hash := sha256.New()
	for _, argument := range arguments {
		fmt.Fprintf(hash, "%#v,", argument.Interface())
	}
	call := fmt.Sprintf("%s %x", name, hash.Sum(nil)[:8])
	results := r.replayed(call, function.Type())
	if results == nil && name == "genPrivateKey" && slices.Contains([]string{"", "rsa"}, arguments[0].String()) {
		r.missingKeys = append(r.missingKeys, call)
		return []reflect.Value{reflect.ValueOf(placeholder)}
	}
	if results == nil {
		results = function.Call(arguments)
	}
	if len(results) == 1 || results[1].IsNil() {
		value, _ := json.Marshal(results[0].Interface())
		r.generated = append(r.generated, generatedValue{call, value})
	}
	return results
}

func (r *recorder) replayed(call string, function reflect.Type) []reflect.Value {
	at := slices.IndexFunc(r.replay, func(v generatedValue) bool { return v.Call == call })
	value := reflect.New(function.Out(0))
	if at < 0 || json.Unmarshal(r.replay[at].Value, value.Interface()) != nil {
		return nil
	}
	r.replay = slices.Delete(r.replay, at, at+1)
	if function.NumOut() == 1 {
		return []reflect.Value{value.Elem()}
	}
	return []reflect.Value{value.Elem(), reflect.Zero(function.Out(1))}
}

// placeholderFunctions make a render deterministic.
func placeholderFunctions() map[string]any {
	out := orderedFunctions()
	maps.Copy(out, generators)
	return out
}

// orderedFunctions replace the functions that iterate over a map in random order. They sort by key.
func orderedFunctions() map[string]any {
	return map[string]any{
		"keys": func(maps ...map[string]any) []string {
			out := []string{}
			for _, item := range maps {
				out = append(out, sortedKeys(item)...)
			}
			return out
		},
		"values": func(item map[string]any) []any {
			out := []any{}
			for _, key := range sortedKeys(item) {
				out = append(out, item[key])
			}
			return out
		},
	}
}

func sortedKeys(item map[string]any) []string {
	keys := make([]string, 0, len(item))
	for key := range item {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

// findRandomTemplates returns the templates whose output depends on a generator.
func (j job) findRandomTemplates(files []wire.File, first map[string]string) []string {
	_, second, err := j.render(files, placeholderFunctions(), &lookups{responses: j.Lookups})
	if err != nil {
		// A template rejected a placeholder, so the affected templates are unknown.
		return []string{""}
	}
	var names []string
	for _, file := range manifests(first) {
		if second[file.Path] != string(file.Data) {
			names = append(names, file.Path)
		}
	}
	return names
}

// otherPlaceholders replace the generators that charts use in names. Each differs from its entry in generators.
var otherPlaceholders = map[string]any{
	"now":          func() time.Time { return time.Date(2012, 11, 12, 13, 14, 15, 987654321, time.UTC) },
	"randAlpha":    repeatText("b"),
	"randAlphaNum": repeatText("1"),
	"randAscii":    repeatText("b"),
	"randBytes":    func(count int) string { return base64.StdEncoding.EncodeToString([]byte(repeatText("b")(count))) },
	"randNumeric":  repeatText("1"),
	"randInt":      func(_, limit int) int { return limit - 1 },
	"shuffle":      func(text string) string { return strings.Repeat("1", len(text)) },
	"uuidv4":       func() string { return "11111111-1111-4111-9111-111111111111" },
}

// sampleHooks shows which text of the hooks is random, with the same result for a job with and without placeholders.
func (j job) sampleHooks(files []wire.File) map[string][2]string {
	functions := placeholderFunctions()
	_, first, firstErr := j.render(files, functions, &lookups{responses: j.Lookups})
	maps.Copy(functions, otherPlaceholders)
	_, second, secondErr := j.render(files, functions, &lookups{responses: j.Lookups})
	if firstErr != nil || secondErr != nil {
		return nil
	}
	samples := map[string][2]string{}
	for path, text := range first {
		if text != second[path] && strings.Contains(text, "helm.sh/hook") {
			samples[path] = [2]string{text, second[path]}
		}
	}
	return samples
}
