package dashboard

import (
	"embed"
	"fmt"
	"hash/fnv"
	"io/fs"
	"net/http"
	"sync"
)

//go:embed web/*.html web/static
var web embed.FS

// staticPath is the folder of the styles and scripts. Its name changes with their content, so that a browser may
// keep them and need not ask for them before it paints a page.
var staticPath = sync.OnceValue(func() string {
	hash := fnv.New64a()
	names, _ := fs.Glob(web, "web/static/*") // embedded files can always be read
	for _, name := range names {
		content, _ := web.ReadFile(name)
		hash.Write(content)
	}
	return fmt.Sprintf("/static/%x/", hash.Sum64())
})

func serveStatic(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == staticPath()+r.PathValue("file") {
		w.Header().Set("Cache-Control", "private, max-age=604800, immutable")
	}
	http.ServeFileFS(w, r, web, "web/static/"+r.PathValue("file"))
}
