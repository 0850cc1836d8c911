// Prints the addresses of a service as Go's client finds them. The Swift tests of the registration start it.
//
//	go-endpoints ENDPOINT TARGET
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/naming/endpoints"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	client, err := clientv3.NewFromURL(os.Args[1])
	check(err)
	manager, err := endpoints.NewManager(client, os.Args[2])
	check(err)
	found, err := manager.List(context.Background())
	check(err)
	for key, endpoint := range found {
		fmt.Println(key, endpoint.Addr, endpoint.Metadata)
	}
}
