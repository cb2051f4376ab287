package kubetest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// image has the paths of an image's programs by name. That of the empty name is its entry point.
type image map[string]string

// sandbox replaces a container: it translates the pod's paths and addresses into those of this machine.
type sandbox struct {
	*namespace
	pod     *pod
	image   image
	mounts  *strings.Replacer
	account string // the directory of the service account, if the pod has one
	env     []string
}

// anyAddress matches a port on all addresses.
var anyAddress = regexp.MustCompile(`(^|[ '"]):(\d{4})\b`)

// translate returns a variable, an argument or a configuration file as the process needs it.
func (s *sandbox) translate(text string) string {
	ip := s.address(s.pod.Metadata.Name)
	text = anyAddress.ReplaceAllString(strings.ReplaceAll(text, "0.0.0.0", ip), "${1}"+ip+":${2}")
	return s.mounts.Replace(s.resolve(text))
}

// field returns the value of a field of the downward API.
func (p *pod) field(ref fieldRef) string {
	if ref.FieldPath == "metadata.name" {
		return p.Metadata.Name
	}
	return p.Metadata.Annotations[strings.TrimSuffix(strings.TrimPrefix(ref.FieldPath, "metadata.annotations['"), "']")]
}

// newSandbox fills the pod's volumes and variables.
func (n *namespace) newSandbox(p *pod) (*sandbox, error) {
	spec := p.Spec.Containers[0]
	s := &sandbox{namespace: n, pod: p, image: n.images[spec.Image]}
	if s.image == nil {
		return nil, fmt.Errorf("there is no image %s", spec.Image)
	}
	var pairs []string
	dirs := map[string]volume{}
	for _, mount := range spec.VolumeMounts {
		v := p.Spec.Volumes[slices.IndexFunc(p.Spec.Volumes, func(v volume) bool { return v.Name == mount.Name })]
		dir := filepath.Join(n.dir, p.Metadata.UID, v.Name)
		if v.PersistentVolumeClaim != nil { // a new claim is a new volume
			var claim struct{ Metadata metadata }
			if err := n.do(n.Context(), http.MethodGet, n.path("PersistentVolumeClaim", v.PersistentVolumeClaim.ClaimName), nil, &claim); err != nil {
				return nil, errors.New(err.Error())
			}
			dir = filepath.Join(n.dir, claim.Metadata.UID)
		}
		pairs, dirs[dir] = append(pairs, mount.MountPath+"/", dir+"/"), v
	}
	s.mounts = strings.NewReplacer(pairs...)
	for dir, v := range dirs {
		if err := s.fill(dir, v); err != nil {
			return nil, fmt.Errorf("volume %s: %s", v.Name, err.Error()) // a missing Secret must fail the test
		}
	}
	s.setVariables(spec)
	return s, nil
}

func (s *sandbox) fill(dir string, v volume) (err error) {
	var content secret
	switch {
	case v.Secret != nil:
		err = s.do(s.Context(), http.MethodGet, s.path("Secret", v.Secret.SecretName), nil, &content)
	case v.DownwardAPI != nil:
		content.Data = map[string][]byte{}
		for _, item := range v.DownwardAPI.Items {
			content.Data[item.Path] = []byte(s.translate(s.pod.field(item.FieldRef)))
		}
	case v.Projected != nil:
		var request struct{ Status struct{ Token string } }
		err = s.do(s.Context(), http.MethodPost, s.path("ServiceAccount", s.pod.Spec.ServiceAccountName)+"/token", object{}, &request)
		s.account = dir
		content.Data = map[string][]byte{"token": []byte(request.Status.Token), "ca.crt": s.ca, "namespace": []byte(s.name)}
	}
	err = errors.Join(err, os.MkdirAll(dir, 0o700))
	for name, data := range content.Data {
		// A rename, because a process of the pod may be reading the file.
		temporary := filepath.Join(dir, "."+name)
		err = errors.Join(err, os.WriteFile(temporary, data, 0o600), os.Rename(temporary, filepath.Join(dir, name)))
	}
	return err
}

func (s *sandbox) setVariables(spec container) {
	ip := s.address(s.pod.Metadata.Name)
	s.env = []string{
		"KUBERNETES_SERVICE_HOST=" + s.host, "KUBERNETES_SERVICE_PORT=" + apiPort,
		"FITZ_URL=fitz://" + ip + ":4191", "FITZ_ADMIN_URL=http://" + ip + ":4192", // in a pod, these are localhost
	}
	if s.image["fitzd"] == "" {
		s.env = append(s.env, workerVariable+"=1")
	} else {
		s.env = append(s.env, s.imageEnv...)
	}
	var references []string
	for _, v := range spec.Env {
		value := strings.NewReplacer(references...).Replace(v.Value)
		if v.ValueFrom.FieldRef.FieldPath != "" {
			value = s.pod.field(v.ValueFrom.FieldRef)
		}
		references = append(references, "$("+v.Name+")", value)
		s.env = append(s.env, v.Name+"="+s.translate(value))
	}
}

// command returns a process of the pod. words are the arguments of the entry point, or else begin with a program.
func (s *sandbox) command(words []string, entryPoint bool) *exec.Cmd {
	if entryPoint {
		words = append([]string{""}, words...)
	}
	var args []string
	for _, word := range words[1:] {
		args = append(args, s.translate(word))
	}
	if s.account != "" {
		args = append(args, "--service-account-dir", s.account)
	}
	c := command(s.env, s.image[words[0]], args...)
	c.Dir = s.dir
	return c
}
