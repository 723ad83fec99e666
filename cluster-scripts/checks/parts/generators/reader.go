// Calls the reads that standard input lists, and prints their statuses. It then prints the type of each change after
// the position in its argument. It fails if the generated client cannot read an answer. See guide.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"reflect"
	"strconv"
	"strings"

	"example.org/hello/quorate"
)

func main() {
	config := quorate.NewConfiguration()
	config.Servers[0].URL = os.Getenv("Q")
	client := quorate.NewAPIClient(config)
	ctx := context.WithValue(context.Background(), quorate.ContextAccessToken, os.Getenv("TOKEN"))

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		tag, id := words[0], words[1]
		method := reflect.ValueOf(client).Elem().FieldByName(tag + "API").MethodByName(strings.ToUpper(id[:1]) + id[1:])
		arguments := []reflect.Value{reflect.ValueOf(ctx)}
		for _, word := range words[2:] {
			if number, err := strconv.ParseInt(word, 10, 64); err == nil {
				arguments = append(arguments, reflect.ValueOf(number))
			} else {
				arguments = append(arguments, reflect.ValueOf(word))
			}
		}
		results := method.Call(arguments)[0].MethodByName("Execute").Call(nil)
		if err := results[2].Interface(); err != nil {
			refusal, ok := err.(*quorate.GenericOpenAPIError)
			if !ok || reflect.TypeOf(refusal.Model()) != reflect.TypeOf(quorate.Problem{}) {
				log.Fatal(id, ": ", err)
			}
		}
		fmt.Println(id, results[1].Interface().(*http.Response).StatusCode)
	}

	page, _, err := client.ChangesAPI.ListChanges(ctx).Position(os.Args[1]).Execute()
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range page.Changes {
		var choice any = change.BusChangeOther
		if change.BusChangeKnown != nil {
			choice = change.BusChangeKnown.GetActualInstance()
		}
		fmt.Print(reflect.TypeOf(choice).Elem().Name(), " ")
	}
}
