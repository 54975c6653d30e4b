package peerster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
)

// keepAlive ends the calls of a server that hangs, or whose machine is lost without a word, within half a minute. One that computes for 20 s still answers
// in time.
var keepAlive = keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 20 * time.Second}

// WithTLS is an option of Connect and its siblings: the directory with ca.pem, client.pem and client-key.pem, copied from that of the server's
// -tls. Without this option $PEERSTER_TLS names it; "" is plain text.
func WithTLS(directory string) grpc.DialOption { return tlsOption{directory: directory} }

// WithToken is an option of Connect and its siblings: one of the tokens of the server's -token-file. Without this option it is the first one of
// the file that $PEERSTER_TOKEN_FILE names; "" is none.
func WithToken(token string) grpc.DialOption { return tokenOption{token: token} }

type tlsOption struct {
	grpc.EmptyDialOption
	directory string
}

// tokenOption is a token, or the file whose first one it is.
type tokenOption struct {
	grpc.EmptyDialOption
	token, file string
}

// toGRPC makes options that gRPC knows of WithTLS, WithToken and the environment. It fails with the reason INVALID_CREDENTIALS.
func toGRPC(options []grpc.DialOption) ([]grpc.DialOption, error) {
	directory, token, err := chosen(options)
	if err != nil {
		return nil, err
	}
	security := insecure.NewCredentials()
	if directory != "" {
		config, err := readDirectory(directory, token != "")
		if err != nil {
			return nil, err
		}
		security = credentials.NewTLS(config)
	}
	made := []grpc.DialOption{grpc.WithTransportCredentials(security), grpc.WithKeepaliveParams(keepAlive)}
	if token != "" {
		made = append(made, grpc.WithPerRPCCredentials(bearer(token)))
	}
	return made, nil
}

// chosen are the directory and the token, as the options say or else the environment.
func chosen(options []grpc.DialOption) (directory, token string, err error) {
	directory, file := os.Getenv("PEERSTER_TLS"), os.Getenv("PEERSTER_TOKEN_FILE")
	for _, option := range options {
		switch option := option.(type) {
		case tlsOption:
			directory = option.directory
		case tokenOption:
			token, file = option.token, option.file
		}
	}
	if file != "" {
		token, err = readToken(file)
	}
	return directory, token, err
}

// credentialsFor are the options for a program that was started here, by what it says once it is up. What the environment says is for other
// servers.
func credentialsFor(ready map[string]any) []grpc.DialOption {
	directory, _ := ready["tls"].(string)
	file, _ := ready["tokenFile"].(string)
	if directory != "" {
		file = "" // its certificate may do everything
	}
	return []grpc.DialOption{WithTLS(directory), tokenOption{file: file}}
}

// bearer is a token that goes with every call.
type bearer string

func (token bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(token)}, nil
}

// RequireTransportSecurity: a server on loopback may take tokens without TLS.
func (bearer) RequireTransportSecurity() bool { return false }

// serverName is in every server's certificate. It is looked for instead of the address: the authority of the client's directory vouches for the
// server, also behind a tunnel or the port of a container.
const serverName = "peerster"

const copyFiles = "copy ca.pem, client.pem and client-key.pem from the directory of the server's -tls"

// readDirectory reads the certificates of a client. One with a token needs only ca.pem.
func readDirectory(directory string, hasToken bool) (*tls.Config, error) {
	path := filepath.Join(directory, "ca.pem")
	authority, err := readFile(path, copyFiles)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: serverName, MinVersion: tls.VersionTLS12}
	if !config.RootCAs.AppendCertsFromPEM(authority) {
		return nil, invalidCredentials(nil, "there is no certificate in %s: %s again", path, copyFiles)
	}
	own, err := readOwn(filepath.Join(directory, "client.pem"), filepath.Join(directory, "client-key.pem"))
	if hasToken && errors.Is(err, fs.ErrNotExist) {
		return config, nil
	}
	// Not as Certificates: Go keeps one back that the server does not know, and the server could not say what is wrong with it.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	return config, err
}

func readOwn(certificatePath, keyPath string) (*tls.Certificate, error) {
	certificate, err := readFile(certificatePath, copyFiles)
	if err != nil {
		return nil, err
	}
	key, err := readFile(keyPath, copyFiles)
	if err != nil {
		return nil, err
	}
	own, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, invalidCredentials(err, "%s cannot be used with its key: %v; %s again", certificatePath, err, copyFiles)
	}
	return &own, nil
}

// readToken returns the first token of a file as -token-file takes it: one a line, its scope before it, a comment after #.
func readToken(file string) (string, error) {
	content, err := readFile(file, "copy the file of the server's -token-file")
	if err != nil {
		return "", err
	}
	for _, line := range strings.Split(string(content), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 0 {
			return words[len(words)-1], nil
		}
	}
	return "", invalidCredentials(nil, "there is no token in %s", file)
}

func readFile(path, advice string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, invalidCredentials(err, "there is no %s: %s", path, advice)
	}
	if err != nil {
		return nil, invalidCredentials(err, "%v; %s", err, advice)
	}
	return content, nil
}

func invalidCredentials(cause error, form string, of ...any) error {
	return &Error{Code: codes.InvalidArgument, Reason: "INVALID_CREDENTIALS", Message: fmt.Sprintf(form, of...), cause: cause}
}

// largestMessage leaves room for reports of large networks.
const largestMessage = 64 << 20

// dial opens a connection. It is used, and fails, with the first call. The caller's options outrank ours.
func dial(address string, options []grpc.DialOption) (*grpc.ClientConn, error) {
	// A watch over a cut resumes at once; the library's own pauses grow to two minutes.
	quick := backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second}
	made, err := toGRPC(options)
	if err != nil {
		return nil, err
	}
	ours := []grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: quick, MinConnectTimeout: time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(largestMessage)),
		grpc.WithNoProxy(), // as all clients: $HTTPS_PROXY is for the web
		grpc.WithChainUnaryInterceptor(explainNoAnswer),
	}
	connection, err := grpc.NewClient("passthrough:///"+address, slices.Concat(ours, made, options)...)
	return connection, wrap(err)
}

// addressed names a node and a network behind a port; empty names are left out. Metadata is ASCII, so the names are escaped.
func addressed(ctx context.Context, node, network string) context.Context {
	if node != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "peerster-node", url.PathEscape(node))
	}
	if network != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "peerster-network", url.PathEscape(network))
	}
	return ctx
}
