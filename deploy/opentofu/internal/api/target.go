// Finds the cluster's address and credentials in the same places as the CLI.

package api

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Target is a cluster and the credentials for it.
type Target struct {
	// Servers are "host:port".
	Servers []string
	// Authority is the CA certificate in PEM format.
	Authority string
	Token     string
}

type contextFile struct {
	Current  string `yaml:"currentContext"`
	Contexts []struct {
		Target  `yaml:",inline"`
		Name    string
		Session string
	}
}

// ResolveTarget fills in what is not given from the environment, and then from the context file.
func ResolveTarget(given Target, contextName string) (Target, error) {
	target := given.or(Target{
		Servers: strings.Fields(strings.ReplaceAll(os.Getenv("KEELSON_SERVER"), ",", " ")),
		Token:   os.Getenv("KEELSON_TOKEN"),
	})
	if path := os.Getenv("KEELSON_CA"); path != "" && target.Authority == "" {
		pem, err := os.ReadFile(path)
		if err != nil {
			return target, fmt.Errorf("KEELSON_CA: %w", err)
		}
		target.Authority = string(pem)
	}
	if target.check() != nil || contextName != "" {
		saved, err := readContext(contextName)
		if err != nil {
			return target, err
		}
		target = target.or(saved)
	}
	target.Authority, target.Token = trim(target.Authority), trim(target.Token)
	return target, target.check()
}

// trim removes the byte order mark and line ending of text that was read from a file.
func trim(text string) string {
	return strings.Trim(text, "\ufeff \t\r\n")
}

func (t Target) or(other Target) Target {
	if len(t.Servers) == 0 {
		t.Servers = other.Servers
	}
	t.Authority = cmp.Or(t.Authority, other.Authority)
	t.Token = cmp.Or(t.Token, other.Token)
	return t
}

func (t Target) check() error {
	const missing = "no %s is configured; set %s in the provider block, %s or KEELSON_CONFIG"
	switch {
	case len(t.Servers) == 0:
		return fmt.Errorf(missing, "coordinator address", "servers", "KEELSON_SERVER")
	case t.Authority == "":
		return fmt.Errorf(missing, "CA certificate", "ca_certificate", "KEELSON_CA")
	case t.Token == "":
		return fmt.Errorf(missing, "token", "token", "KEELSON_TOKEN")
	}
	for _, server := range t.Servers {
		if _, _, err := net.SplitHostPort(server); err != nil || strings.Contains(server, "/") {
			return fmt.Errorf("the coordinator address %q is not host:port", server)
		}
	}
	return nil
}

// readContext returns an empty target if no file exists and none was asked for.
func readContext(name string) (Target, error) {
	if path := os.Getenv("KEELSON_CONFIG"); path != "" {
		return readContextFile(path, name)
	}
	home, _ := os.UserHomeDir()
	config := cmp.Or(os.Getenv("XDG_CONFIG_HOME"), filepath.Join(home, ".config"))
	for _, directory := range []string{".keelson", filepath.Join(config, "keelson")} {
		target, err := readContextFile(filepath.Join(directory, "config.yaml"), name)
		if !errors.Is(err, fs.ErrNotExist) {
			return target, err
		}
	}
	if name != "" {
		return Target{}, fmt.Errorf("context %q needs a context file; set KEELSON_CONFIG", name)
	}
	return Target{}, nil
}

func readContextFile(path, name string) (Target, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Target{}, fmt.Errorf("cannot read the context file: %w", err)
	}
	var file contextFile
	// The parser's message could quote a token.
	if yaml.Unmarshal(text, &file) != nil || len(file.Contexts) == 0 {
		return Target{}, fmt.Errorf("%s is not a context file", path)
	}
	name = cmp.Or(name, file.Current, file.Contexts[0].Name)
	for _, context := range file.Contexts {
		if context.Name == name {
			return Target{Token: context.Session}.or(context.Target), nil
		}
	}
	return Target{}, fmt.Errorf("%s has no context %q", path, name)
}
