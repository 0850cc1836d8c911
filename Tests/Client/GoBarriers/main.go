// One participant at a barrier, with Go's recipes. The Swift tests of the barriers start it.
//
//	go-barriers ENDPOINT NAME COUNT ID STEP...
//
// The steps hold, release, wait, enter and leave call the recipes, and die ends the session. A duration is a pause.
// Any other step is a mark, which is written to marks/NAME/STEP/ID, so that etcd's revisions show the order.
package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	recipe "go.etcd.io/etcd/contrib/recipes"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	name := os.Args[2]
	count, err := strconv.Atoi(os.Args[3])
	check(err)
	client, err := clientv3.NewFromURL(os.Args[1])
	check(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(3600))
	check(err)
	single := recipe.NewBarrier(client, name)
	double := recipe.NewDoubleBarrier(session, name, count)
	calls := map[string]func() error{
		"hold": single.Hold, "release": single.Release, "wait": single.Wait,
		"enter": double.Enter, "leave": double.Leave, "die": session.Close,
	}
	for _, step := range os.Args[5:] {
		if call, isCall := calls[step]; isCall {
			check(call())
		} else if pause, err := time.ParseDuration(step); err == nil {
			time.Sleep(pause)
		} else {
			_, err := client.Put(context.Background(), "marks/"+name+"/"+step+"/"+os.Args[4], "")
			check(err)
		}
	}
}
