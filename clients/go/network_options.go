// This file defines the options of StartNetwork and OpenNetwork.

package peerster

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/peerster/peerster/clients/go/internal/config"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

const defaultNodeCount = 5

// NetworkOption configures [StartNetwork] and [OpenNetwork]. Every [ConnectOption] is also a NetworkOption.
type NetworkOption interface {
	Apply(*config.Network) error
}

func configureNetwork(options []NetworkOption) (*config.Network, error) {
	c := &config.Network{Request: &npb.CreateNetworkRequest{DefaultJitter: true}, Warn: logNote}
	for _, option := range options {
		if err := option.Apply(c); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// completeTopology fills in the default node count. The server chooses the default topology.
func completeTopology(request *npb.CreateNetworkRequest) {
	if request.Shape == nil {
		request.Shape = &npb.CreateNetworkRequest_Topology{Topology: &npb.Topology{Nodes: defaultNodeCount}}
	}
}

// creationOption returns an option that describes the network itself, as opposed to its server or connection.
func creationOption(set func(*npb.CreateNetworkRequest)) NetworkOption {
	return config.Option(func(c *config.Network) error {
		c.HasCreationOptions = true
		set(c.Request)
		return nil
	})
}

// shapeOption returns a creation option that determines the nodes. A network accepts only one such option.
func shapeOption(set func(*npb.CreateNetworkRequest)) NetworkOption {
	return config.Option(func(c *config.Network) error {
		if c.Request.Shape != nil {
			return invalidRequest("conflicting options: pass only one of WithTopology, WithNodes, WithLinks and WithFile")
		}
		return creationOption(set).Apply(c)
	})
}

// invalidOption returns an option that fails with reason INVALID_REQUEST.
func invalidOption(format string, args ...any) NetworkOption {
	return config.Option(func(*config.Network) error { return invalidRequest(format, args...) })
}

// checkCount refuses a count that is not positive, or that a conversion to 32 bits would alter.
func checkCount(name string, count int) error {
	if count < 1 || int64(count) > math.MaxUint32 {
		return invalidRequest("invalid %s %d: must be at least 1 and less than 2^32", name, count)
	}
	return nil
}

// WithTopology sets the topology, for example "line" or "regular:4", and the number of nodes. The nodes are named n1, n2
// and so on. "peerster help network up" lists the topologies. The default is a ring of five nodes.
func WithTopology(name string, nodes int) NetworkOption {
	if err := checkCount("node count", nodes); err != nil {
		return config.Option(func(*config.Network) error { return err })
	}
	return shapeOption(func(r *npb.CreateNetworkRequest) {
		r.Shape = &npb.CreateNetworkRequest_Topology{Topology: &npb.Topology{Name: name, Nodes: uint32(nodes)}}
	})
}

// WithNodes sets the number of nodes in the default ring, or in a network that uses [WithJoin] or [WithRadioRange].
func WithNodes(count int) NetworkOption { return WithTopology("", count) }

// WithLinks defines the topology as pairs of node names, and creates a node for each distinct name.
//
//	peerster.WithLinks([][2]string{{"ann", "bob"}, {"bob", "carol"}})
func WithLinks(links [][2]string) NetworkOption {
	if len(links) == 0 {
		return invalidOption("no links given: pass at least one pair of node names to WithLinks")
	}
	edges := &npb.EdgeList{}
	for _, link := range links {
		edges.Links = append(edges.Links, &npb.NetworkLink{A: link[0], B: link[1]})
	}
	return shapeOption(func(r *npb.CreateNetworkRequest) { r.Shape = &npb.CreateNetworkRequest_Edges{Edges: edges} })
}

// WithFile creates the network that the YAML file at path describes. List the files that the network file refers to in
// referencedFiles, with their paths as written there.
//
// [WithEngine], [WithSeed], [WithStrategy], [WithCourse] and [WithCluster] override the file. Other options that
// describe the nodes or links cannot be combined with a file.
func WithFile(path string, referencedFiles ...string) NetworkOption {
	content, err := readRequestFile(path)
	if err != nil {
		return invalidOption("cannot read the network file: %w", err)
	}
	files := map[string][]byte{}
	for _, name := range referencedFiles {
		location := name
		if !filepath.IsAbs(name) {
			location = filepath.Join(filepath.Dir(path), name)
		}
		if files[name], err = readRequestFile(location); err != nil {
			return invalidOption("cannot read a file that %s refers to: %w", path, err)
		}
	}
	return shapeOption(func(r *npb.CreateNetworkRequest) {
		r.Shape, r.Files = &npb.CreateNetworkRequest_NetworkFile{NetworkFile: string(content)}, files
	})
}

// maxRequestBytes is the maximum size of a request that the server accepts.
const maxRequestBytes = 4 << 20

// readRequestFile reads a file, unless the file cannot fit in a request.
func readRequestFile(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > maxRequestBytes {
		return nil, fmt.Errorf(`%s exceeds the limit of 4 MiB for a request; use "peerster network run" for larger files`, path)
	}
	return os.ReadFile(path)
}

// WithEngine sets the engine that runs the nodes. The default is [EngineEmulated], unless a network file or an external
// program implies another engine.
func WithEngine(engine Engine) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Engine = engine })
}

// WithSeed sets the seed for all random choices, at most 2^53 - 1. The default is the network file's seed or a random
// seed.
func WithSeed(seed uint64) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Seed = &seed })
}

// WithSettings sets the protocol settings of all nodes. docs/reference/settings.md lists the names and units.
func WithSettings(settings map[string]float64) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Settings = settings })
}

// WithStrategy sets the dissemination strategy. The default is [StrategyTree], or [StrategyMongering] with an external
// program. A value with a dot or a slash is the path of a custom strategy, relative to the current directory.
func WithStrategy(strategy string) NetworkOption {
	if isCustomStrategy(strategy) {
		absolute, err := filepath.Abs(strategy)
		if err != nil {
			return invalidOption("cannot resolve the strategy %q: %w", strategy, err)
		}
		strategy = absolute
	}
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Strategy = strategy })
}

func isCustomStrategy(strategy string) bool { return strings.ContainsAny(strategy, `./\`) }

// WithCourse selects the course mode, in which the nodes use the packets of the EPFL course (CS-438) and mongering. A
// restart can then lose messages (docs/concepts/course-mode.md). External programs and simple mode imply this option.
func WithCourse() NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Course = true })
}

// WithCluster puts all nodes in the named cluster.
func WithCluster(name string) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Cluster = name })
}

// WithJoin creates a self-organizing cluster, whose nodes join through the named seed nodes and choose their own
// neighbors. Set its size with [WithNodes]. [Network.AwaitConverged] waits until every node lists all members.
func WithJoin(seeds ...string) NetworkOption {
	if len(seeds) == 0 {
		return invalidOption(`no seed nodes given: pass at least one name to WithJoin, for example "n1"`)
	}
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Join = seeds })
}

// WithMembership makes the nodes keep member lists and detect failures over the links of the topology.
func WithMembership() NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Membership = true })
}

// WithTags sets the initial tags of every node. It requires [WithJoin] or [WithMembership].
func WithTags(tags map[string]string) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Tags = tags })
}

// WithEncryption makes the nodes share a cluster key and encrypt all datagrams.
func WithEncryption() NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Encrypted = true })
}

// WithDelay sets the latency of every link. With [WithMaxDelay], each packet's latency is drawn from a range. A [Delay]
// fault adds to this latency, and [Network.Heal] does not remove it.
//
// On the emulated engine, the default is 1 to 5 ms, so that different seeds produce different orders of events. With
// WithDelay(0), packets take no time.
//
//	peerster.WithDelay(10*time.Millisecond, peerster.WithMaxDelay(50*time.Millisecond))
func WithDelay(delay time.Duration, options ...FaultOption) NetworkOption {
	fault := Delay(delay, options...)
	if fault.err != nil || fault.message.Selection != nil {
		return invalidOption("WithDelay accepts only one WithMaxDelay or WithJitter option: use AddFaults to delay specific links")
	}
	return creationOption(func(r *npb.CreateNetworkRequest) {
		r.Links = &npb.LinkSettings{Delay: fault.message.GetDelay(), Loss: r.Links.GetLoss()}
	})
}

// WithLoss sets the packet loss probability of every link (0 to 1). Unlike a [Loss] fault, it cannot be healed.
func WithLoss(probability float64) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) {
		r.Links = &npb.LinkSettings{Delay: r.Links.GetDelay(), Loss: probability}
	})
}

// WithRadioRange sets the distance up to which the nodes that [Network.Move] has placed are linked. Unless a topology
// is given, the network then starts without links. The option excludes [WithFile] and [WithJoin].
func WithRadioRange(distance float64) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.RadioRange = &distance })
}

// WithMaxOutputLines sets the number of lines that each node retains for [Network.Output].
func WithMaxOutputLines(count uint32) NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.MaxOutputLines = count })
}

// WithStorage makes each node persist its log, so that its messages survive a restart.
func WithStorage() NetworkOption {
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Storage = true })
}

// ExternalProgram describes a third-party node, such as a student's submission. If only Directory is set, the server
// detects the commands from the files. See docs/guides/external-nodes.md.
type ExternalProgram struct {
	Directory       string           // directory that contains the program
	Build           []string         // shell commands that build the program
	Node            string           // command that starts a node
	Client          string           // command that sends a request to a node
	Interface       ProgramInterface // InterfaceSockets by default
	ReadyPattern    string           // regular expression for the line that a node prints when it is ready
	DeliveryPattern string           // regular expression for the line that a node prints when it receives a message
	InPlace         bool             // runs the program in Directory instead of a copy
	Sandboxed       bool             // runs the build and the nodes in a sandbox
	Limits          ProgramLimits
}

// ProgramLimits contains the timeouts and resource limits of each external node. A zero field selects the default.
type ProgramLimits struct {
	Build, Start, Client                time.Duration
	MemoryBytes, OutputBytes, DiskBytes uint64
	OpenFiles, Processes                uint32
}

// WithExternal makes every node run an external program, which the server builds and runs on its machine.
func WithExternal(program ExternalProgram) NetworkOption {
	if program.Directory != "" {
		absolute, err := filepath.Abs(program.Directory)
		if err != nil {
			return invalidOption("cannot resolve the directory %q: %w", program.Directory, err)
		}
		program.Directory = absolute
	}
	message := &npb.ExternalProgram{
		Directory:        program.Directory,
		Build:            program.Build,
		Node:             program.Node,
		Client:           program.Client,
		ProgramInterface: program.Interface,
		ReadyPattern:     program.ReadyPattern,
		DeliveryPattern:  program.DeliveryPattern,
		InPlace:          program.InPlace,
		Sandboxed:        program.Sandboxed,
		Limits: &npb.ProgramLimits{
			Build:       optionalDuration(program.Limits.Build),
			Start:       optionalDuration(program.Limits.Start),
			Client:      optionalDuration(program.Limits.Client),
			MemoryBytes: program.Limits.MemoryBytes,
			OutputBytes: program.Limits.OutputBytes,
			DiskBytes:   program.Limits.DiskBytes,
			OpenFiles:   program.Limits.OpenFiles,
			Processes:   program.Limits.Processes,
		},
	}
	return creationOption(func(r *npb.CreateNetworkRequest) { r.Program = message })
}

func optionalDuration(duration time.Duration) *durationpb.Duration {
	if duration == 0 {
		return nil
	}
	return durationpb.New(duration)
}

// WithName sets the name of a network from [StartNetwork]. By default, the name is generated.
func WithName(name string) NetworkOption {
	return config.Option(func(c *config.Network) error {
		c.Name = name
		return nil
	})
}

// WithDirectory sets the working directory of the server that [StartNetwork] starts. Nodes on real sockets then keep
// _SharedFiles and _Downloads there, instead of in a temporary directory that is deleted with the network.
func WithDirectory(directory string) NetworkOption {
	return config.Option(func(c *config.Network) error {
		c.Directory = directory
		return nil
	})
}

// WithServerFlags makes [StartNetwork] pass flags to "peerster network serve", for example "--attach=nodes.yaml".
func WithServerFlags(flags ...string) NetworkOption {
	return config.Option(func(c *config.Network) error {
		c.ServerFlags = append(c.ServerFlags, flags...)
		return nil
	})
}

func logNote(note string) { slog.Warn("peerster: " + note) }
