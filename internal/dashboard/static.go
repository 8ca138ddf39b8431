package dashboard

import (
	"embed"
	"fmt"
	"hash/fnv"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"
)

//go:embed web/*.html web/static
var web embed.FS

// staticPath is the folder of the styles and scripts. Its name changes with their content, so that a browser may
// keep them and need not ask for them before it paints a page.
var staticPath = sync.OnceValue(func() string {
	hash := fnv.New64a()
	files, _ := web.ReadDir("web/static") // embedded files can always be read
	for _, f := range files {
		hash.Write([]byte(asset(f.Name())))
	}
	return fmt.Sprintf("/static/%x/", hash.Sum64())
})

func serveStatic(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == staticPath()+r.PathValue("file") {
		w.Header().Set("Cache-Control", "private, max-age=604800, immutable")
	}
	if name := r.PathValue("file"); name == "styles.css" { // one request, since the first paint waits for it
		http.ServeContent(w, r, name, time.Time{}, strings.NewReader(asset("page.css")+asset("cluster.css")+asset("replay.css")+asset("story.css")))
	} else {
		http.ServeFileFS(w, r, web, "web/static/"+name)
	}
}

// icon returns the program's sign as part of a page, which saves a request.
func icon() template.HTML { return template.HTML(asset("icon.svg")) }

func asset(name string) string {
	content, _ := web.ReadFile("web/static/" + name) // embedded files can always be read
	return string(content)
}
