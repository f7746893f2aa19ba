// Package template is Go's text/template with hooks. The build copies the standard package here and adds their calls.
package template

import "reflect"

// Observer sees every operation that lets a template look into a value.
type Observer interface {
	// Select receives the names of a chain such as .Release.Name.
	Select(names []string)
	// Call receives the arguments of a function or method, except those of `and` and `or`.
	Call(name string, arguments []reflect.Value)
	// Method receives the value on which a method is called.
	Method(receiver reflect.Value)
	Range(value reflect.Value)
	Print(value reflect.Value)
}

// Observe must be set before a template is executed.
var Observe Observer
