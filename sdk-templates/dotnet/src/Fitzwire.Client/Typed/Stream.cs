using System.Diagnostics.CodeAnalysis;

namespace Fitzwire.Typed;

#pragma warning disable CA1711 // a handle is named after its domain

/// <summary>A stream whose records have one type. Making the handle sends nothing.</summary>
public sealed class TypedStream<T>
{
    private readonly StreamClient _client;
    private readonly Coding<T> _records;

    /// <summary>Makes a handle for JSON.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public TypedStream(FitzClient client, string route)
        : this(client, route, new JsonCodec<T>())
    {
    }

    /// <summary>Makes a handle with a codec.</summary>
    public TypedStream(FitzClient client, string route, ICodec<T> codec) =>
        (_client, Route, _records) = (client.Stream, route, new(codec, route));

    /// <summary>The stream. A handle that does not append can have a selector.</summary>
    public string Route { get; }

    /// <summary>
    /// Makes a dead letter of a record that does not decode at once, instead of leaving it to a newer worker. The
    /// default is false.
    /// </summary>
    public bool RejectUndecodable { get; init; }

    /// <summary>Returns the body of a record, for a commit or a writer.</summary>
    public byte[] Encode(T value) => _records.Encode(value);

    /// <summary>Stores all records or none, and returns the offset of the first.</summary>
    /// <param name="values">The records' values.</param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <param name="configure">
    /// Sets each record's type, headers or metadata, as in <c>(value, entry) => entry with { Type = "ordered" }</c>.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<ulong> AppendAsync(
        IEnumerable<T> values,
        WriteOptions? options = null,
        Func<T, StreamEntry, StreamEntry>? configure = null,
        CancellationToken cancellationToken = default)
    {
        StreamEntry[] entries = [.. values.Select(EntryOf)];
        return await _client.AppendAsync(Route, entries, options, cancellationToken).ConfigureAwait(Loop.IsCurrent);

        StreamEntry EntryOf(T value, int index)
        {
            var entry = new StreamEntry(_records.Encode(value, $"entry {index}"));
            return configure?.Invoke(value, entry) ?? entry;
        }
    }

    /// <summary>Returns a reader that ends after the last record, as <see cref="StreamClient.Read"/> does.</summary>
    public TypedReader<T> Read(ReadOptions? options = null) => new(_client.Read(Route, options), _records);

    /// <summary>Returns a reader that waits for further records, as <see cref="StreamClient.Follow"/> does.</summary>
    public TypedReader<T> Follow(ReadOptions? options = null) => new(_client.Follow(Route, options), _records);

    /// <summary>
    /// Is <see cref="StreamClient.ConsumeAsync"/> with a handler that also gets the decoded record. A record that does
    /// not decode fails as in <see cref="TypedQueue{TJob}.ConsumeAsync"/>, and meanwhile holds up the records that are
    /// ordered after it.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync(
        string queue,
        Func<T, QueueMessage, CancellationToken, Task> handler,
        StreamConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        _client.ConsumeAsync(
            Route, queue, Handlers.Of(_records, RejectUndecodable, handler), options, cancellationToken);

    /// <summary>
    /// Consumes with a handler that returns a value. A string or bytes are the job's result. Any other value is
    /// ignored, and the consumer logs the first.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync<TResult>(
        string queue,
        Func<T, QueueMessage, CancellationToken, Task<TResult>> handler,
        StreamConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        ConsumeAsync(queue, (Func<T, QueueMessage, CancellationToken, Task>)handler, options, cancellationToken);
}

/// <summary>A <see cref="FitzStreamReader"/> that decodes each record.</summary>
public sealed class TypedReader<T> : IAsyncEnumerable<Decoded<T, StreamRecord>>
{
    private readonly FitzStreamReader _reader;
    private readonly Coding<T> _records;

    internal TypedReader(FitzStreamReader reader, Coding<T> records) => (_reader, _records) = (reader, records);

    /// <summary>
    /// The string to store: see <see cref="FitzStreamReader.Cursor"/>. A record's own is <c>Raw.Cursor</c>.
    /// </summary>
    public string Cursor => _reader.Cursor;

    /// <summary>Where the reader continues: see <see cref="FitzStreamReader.Position"/>.</summary>
    public ulong Position => _reader.Position;

    /// <summary>The identity of the broker's data: see <see cref="FitzStreamReader.DataId"/>.</summary>
    public ulong? DataId => _reader.DataId;

    /// <inheritdoc/>
    public async IAsyncEnumerator<Decoded<T, StreamRecord>> GetAsyncEnumerator(
        CancellationToken cancellationToken = default)
    {
        await foreach (StreamRecord raw in _reader.WithCancellation(cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            yield return _records.Item(raw, raw.Body, raw.Route, static one => $"offset {one.Offset}");
        }
    }
}
