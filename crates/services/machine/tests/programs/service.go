// A set over HTTP in a file, with goroutines, a map, and enough garbage for collections.
package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
)

var garbage []byte

func main() {
	var lock sync.Mutex
	file, _ := os.OpenFile("set", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		order, chance := make(chan int), make([]byte, 8)
		for key := range map[int]bool{1: true, 2: true, 3: true} {
			go func(key int) { garbage = make([]byte, 50_000); order <- key }(key)
		}
		rand.Read(chance)
		w.Header().Set("chance", fmt.Sprint(<-order, <-order, <-order, chance))
		body, _ := io.ReadAll(r.Body)
		lock.Lock()
		defer lock.Unlock()
		fmt.Fprintf(file, "%16s", body)
		file.Sync()
		all, _ := os.ReadFile("set")
		w.Write(all)
	}))
}
