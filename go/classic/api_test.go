package seafoam_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The package offers what the first Seafoam offered, and nothing else: testdata/api.txt was made from
// the documentation of that package.
func TestTheInterfaceIsThatOfTheFirstSeafoam(t *testing.T) {
	paths := must1(filepath.Glob("*.go"))(t)
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") })
	found := exported(t, paths...)
	wanted := strings.Split(strings.TrimSpace(string(must1(os.ReadFile("testdata/api.txt"))(t))), "\n")
	for _, line := range wanted {
		if !slices.Contains(found, line) {
			t.Errorf("missing: %s", line)
		}
	}
	for _, line := range found {
		if !slices.Contains(wanted, line) {
			t.Errorf("not in the first Seafoam: %s", line)
		}
	}
}

// exported returns a line for each exported name of the package in these files: its type, and the
// value of a constant. Names of parameters do not count.
func exported(t *testing.T, paths ...string) []string {
	t.Helper()
	places := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		files = append(files, must1(parser.ParseFile(places, path, nil, 0))(t))
	}
	config := types.Config{
		Importer:         outside{},
		IgnoreFuncBodies: true,
		Error:            func(error) {}, // no exported name needs what is missing outside
	}
	checked, _ := config.Check("seafoam", places, files, nil)
	short := func(other *types.Package) string {
		if other == checked {
			return ""
		}
		return other.Path()
	}
	var lines []string
	for _, name := range checked.Scope().Names() {
		object := checked.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		switch object := object.(type) {
		case *types.Const:
			lines = append(lines, "const "+name+" "+types.TypeString(object.Type(), short)+" = "+object.Val().ExactString())
		case *types.TypeName:
			lines = append(lines, members(object, short)...)
		default:
			lines = append(lines, strings.TrimSpace(object.String()[:4])+" "+name+signature(object.Type(), short))
		}
	}
	slices.Sort(lines)
	return lines
}

// members describes a type: its exported fields, and the methods of its pointer.
func members(object *types.TypeName, short types.Qualifier) []string {
	name, of := object.Name(), object.Type().Underlying()
	lines := []string{"type " + name + " " + types.TypeString(of, short)}
	switch of := of.(type) {
	case *types.Struct:
		lines[0] = "type " + name + " struct"
		for field := range of.Fields() {
			if field.Exported() {
				lines = append(lines, "field "+name+"."+field.Name()+" "+types.TypeString(field.Type(), short))
			}
		}
	case *types.Interface:
		lines[0] = "type " + name + " interface"
		for method := range of.Methods() {
			lines = append(lines, "method "+name+"."+method.Name()+signature(method.Type(), short))
		}
		return lines
	}
	methods := types.NewMethodSet(types.NewPointer(object.Type()))
	values := types.NewMethodSet(object.Type())
	for selection := range methods.Methods() {
		method := selection.Obj()
		receiver := "(*" + name + ")"
		if values.Lookup(method.Pkg(), method.Name()) != nil {
			receiver = "(" + name + ")"
		}
		if method.Exported() {
			lines = append(lines, "method "+receiver+"."+method.Name()+signature(method.Type(), short))
		}
	}
	return lines
}

// signature returns a type, for a function without the names of its parameters.
func signature(of types.Type, short types.Qualifier) string {
	function, ok := of.(*types.Signature)
	if !ok {
		return " " + types.TypeString(of, short)
	}
	unnamed := func(tuple *types.Tuple) *types.Tuple {
		var list []*types.Var
		for v := range tuple.Variables() {
			list = append(list, types.NewParam(token.NoPos, nil, "", v.Type()))
		}
		return types.NewTuple(list...)
	}
	plain := types.NewSignatureType(nil, nil, nil, unnamed(function.Params()), unnamed(function.Results()), function.Variadic())
	return strings.TrimPrefix(types.TypeString(plain, short), "func")
}

// outside stands for all imported packages. Exported names need only one type from them: net.IP.
type outside struct{}

func (outside) Import(path string) (*types.Package, error) {
	made := types.NewPackage(path, path[strings.LastIndexByte(path, '/')+1:])
	if path == "net" {
		name := types.NewTypeName(token.NoPos, made, "IP", nil)
		types.NewNamed(name, types.NewSlice(types.Typ[types.Uint8]), nil)
		made.Scope().Insert(name)
	}
	made.MarkComplete()
	return made, nil
}
